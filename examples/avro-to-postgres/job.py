"""Keeps the newest version of each order in a table, and leaves out drafts."""
from dataclasses import dataclass
from datetime import datetime
from decimal import Decimal
from os import environ

import holdfast as hf


@dataclass
class Order:
    id: int
    status: str
    amount: Decimal
    at: datetime


source = hf.KafkaSource(
    "orders",
    {"bootstrap.servers": environ["KAFKA"]},
    format=hf.Registry(environ["REGISTRY"]),
    bounded=hf.KafkaOffsetsInitializer.latest(),  # without this, the job keeps reading
)
table = hf.PostgresSink(environ["DATABASE"], "orders", key="id", password="${env:HOLDFAST_SECRET_PG}")

env = hf.StreamExecutionEnvironment()
orders = env.from_source(source, Order, uid="orders")
orders.filter(lambda order: order.status != "draft").sink_to(table, uid="table")
env.execute("avro-to-postgres")

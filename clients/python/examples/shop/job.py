"""Writes each customer's revenue per minute to PostgreSQL and to Parquet files. README.md describes the variables."""
import asyncio
import json
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from decimal import Decimal
from os import environ
from urllib.request import urlopen

import holdfast as hf


@dataclass
class Order:
    id: int
    customer_id: int
    amount: Decimal
    at: datetime
    tier: str = "unknown"
    risky: bool = False


def enrich(order: Order, customer: dict | None) -> Order:
    return replace(order, tier=customer["tier"]) if customer else order


async def check_risk(order: Order) -> Order:
    if order.tier == "new":
        order.risky = await asyncio.to_thread(lambda: json.load(urlopen(f"{environ['RISK']}/{order.id}", timeout=5))["risky"])
    return order


@hf.stateful(total=hf.ValueStateDescriptor("total", Decimal, default=Decimal(0)))
def running_total(order: Order, total: hf.ValueState) -> Order:
    total.update(total.value() + order.amount)
    return order


@hf.windowed(hf.TumblingEventTimeWindows.of(timedelta(minutes=1)), revenue=hf.Sum(lambda order: order.amount), orders=hf.Count())
def per_minute(customer: int, window: hf.TimeWindow, revenue: Decimal, orders: int) -> dict:
    return {"customer_id": customer, "minute": window.start_time, "revenue": revenue, "orders": orders}


env = hf.StreamExecutionEnvironment().enable_strict_time()
kafka = {"bootstrap.servers": environ["KAFKA"]}
avro = hf.KafkaSource(environ["ORDERS"], kafka, format=hf.Registry(environ["REGISTRY"]), event_time="at")
orders = env.from_source(avro, Order, uid="orders")
customers = env.from_source(hf.KafkaSource(environ["CUSTOMERS"], kafka, format=hf.Debezium()), uid="customers")

enriched = orders.key_by(lambda order: order.customer_id).join_table(customers, enrich, how="left")
accepted = enriched.map_async(check_risk, retries=3).filter(lambda order: not order.risky)
counted = accepted.key_by(lambda order: order.customer_id).map(running_total)
minutes = counted.key_by(lambda order: order.customer_id).process(per_minute)

minutes.sink_to(hf.PostgresSink(environ["DATABASE"], "revenue", password="${env:HOLDFAST_SECRET_PG}"))
parquet = hf.Parquet("customer_id BIGINT, minute TIMESTAMP_LTZ, revenue DECIMAL(12,2), orders BIGINT")
minutes.sink_to(hf.FileSink(environ["LAKE"], parquet, partition_by="date(minute)", rollover=environ.get("ROLLOVER")))
env.execute("shop")

"""Adds to each order its customer, from the changes that Debezium captures in a database."""
from dataclasses import dataclass
from os import environ

import holdfast as hf


@dataclass
class Order:
    id: str
    customer: int


@dataclass
class Customer:
    id: int
    name: str
    tier: str


def enrich(order: Order, customer: Customer | None) -> str:
    if customer is None:
        return f"{order.id}: unknown customer"
    return f"{order.id}: {customer.name} ({customer.tier})"


env = hf.StreamExecutionEnvironment()
kafka = {"bootstrap.servers": environ["KAFKA"]}
orders = env.from_source(hf.KafkaSource("orders", kafka), hf.JsonDeserializationSchema(Order), uid="orders")
debezium = hf.KafkaSource("customers", kafka, format=hf.Debezium())
customers = env.from_source(debezium, hf.Change[Customer], uid="customers")
by_customer = orders.key_by(lambda order: order.customer)
by_customer.join_table(customers, enrich, how="left", uid="enrich").print()
env.execute("enrich")

"""Keeps a table of revenue by day and country current, from the tables of orders and customers."""
from dataclasses import dataclass
from datetime import timedelta
from os import environ

import holdfast as hf

URL, PASSWORD = environ["DATABASE"], "${env:HOLDFAST_SECRET_PG}"


@dataclass
class Order:
    customer: int
    cents: int


@dataclass
class Customer:
    id: int
    country: str


@dataclass
class Sale:
    country: str
    cents: int


def locate(order: Order, customer: Customer | None) -> Sale:
    return Sale(customer.country if customer else "unknown", order.cents)


@hf.windowed(
    hf.TumblingEventTimeWindows.of(timedelta(days=1)), early_results=timedelta(seconds=1), cents=hf.Sum(lambda sale: sale.cents)
)
def per_day(country: str, window: hf.TimeWindow, cents: int) -> dict[str, object]:
    return {"day": window.start_time.date(), "country": country, "cents": cents}


env = hf.StreamExecutionEnvironment()
orders = env.from_source(hf.PostgresSource(URL, "orders", password=PASSWORD, inserts=True, event_time="at"), Order, uid="orders")
customers = env.from_source(hf.PostgresSource(URL, "customers", password=PASSWORD), Customer, uid="customers")
sales = orders.key_by(lambda order: order.customer).join_table(customers, locate, how="left", uid="locate").returns(Sale)
revenue = sales.key_by(lambda sale: sale.country).process(per_day, uid="per-day")
revenue.sink_to(hf.PostgresSink(URL, "revenue", key=["day", "country"], password=PASSWORD))
env.execute("revenue")

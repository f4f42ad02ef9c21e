"""Reports orders that are not paid within 15 minutes."""
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta

import holdfast as hf


@dataclass
class Order:
    id: str
    customer: str
    at: datetime


@dataclass
class Payment:
    order: str
    at: datetime


def alert(order: Order, payment: Payment | None) -> Iterator[str]:
    if payment is None:
        yield f"{order.customer} has not paid {order.id} in time"


env = hf.StreamExecutionEnvironment()
orders = env.from_source(hf.FileSource("orders.csv", hf.Csv(), event_time="at"), Order, uid="orders")
payments = env.from_source(hf.FileSource("payments.csv", hf.Csv(), event_time="at"), Payment, uid="payments")
joined = orders.key_by(lambda o: o.id).interval_join(payments.key_by(lambda p: p.order), how="left")
alerts = joined.between(timedelta(0), timedelta(minutes=15)).process(alert, uid="match")
alerts.final().print()
env.execute("missing-payment")

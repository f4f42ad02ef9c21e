"""Adds up each customer's orders by day. Run it in this directory: holdfast run --local -- python job.py"""
from dataclasses import dataclass
from datetime import datetime, timedelta
from decimal import Decimal

import holdfast as hf


@dataclass
class Order:
    customer: str
    amount: Decimal
    at: datetime


@hf.windowed(hf.TumblingEventTimeWindows.of(timedelta(days=1)), total=hf.Sum(lambda order: order.amount))
def daily(customer: str, window: hf.TimeWindow, total: Decimal) -> dict:
    return {"day": window.start_time.date(), "customer": customer, "total": total}


env = hf.StreamExecutionEnvironment()
orders = env.from_source(hf.FileSource("orders.csv", hf.Csv(), event_time="at"), Order)
orders.key_by(lambda order: order.customer).process(daily).sink_to(hf.FileSink("totals", hf.Csv()))
env.execute("totals")

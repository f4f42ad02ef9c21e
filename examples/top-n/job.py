"""Finds the three best-selling products of each hour."""
from dataclasses import dataclass
from datetime import datetime, timedelta

import holdfast as hf

HOURS = hf.TumblingEventTimeWindows.of(timedelta(hours=1))


@dataclass
class Sale:
    product: str
    quantity: int
    at: datetime


@dataclass
class Total:
    product: str
    sold: int


@hf.windowed(HOURS, sold=hf.Sum(lambda sale: sale.quantity))
def add_up(product: str, window: hf.TimeWindow, sold: int) -> Total:
    return Total(product, sold)


def describe(ranked: hf.Ranked[Total]) -> str:
    return f"{ranked.window.start_time:%H:%M} #{ranked.rank} {ranked.value.product}: {ranked.value.sold}"


env = hf.StreamExecutionEnvironment()
sales = env.from_source(hf.FileSource("sales.csv", hf.Csv(), event_time="at"), Sale, uid="sales")
totals = sales.key_by(lambda sale: sale.product).process(add_up, uid="totals")
best = totals.window_all(HOURS).top(3, hf.descending("sold"), hf.ascending("product"), uid="best")
best.map(describe).print()
env.execute("top-n")

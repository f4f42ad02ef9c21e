"""Provisional results, final results, distinct and top: revisions.py BROKERS END DATABASE SCHEMA

The programs of the same name in the other languages write the same rows. Nothing here is to be changed for a new client."""

import sys
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

import holdfast as hf

BROKERS, END, DATABASE, SCHEMA = sys.argv[1:]
SECOND = timedelta(seconds=1)
TENS = hf.TumblingEventTimeWindows.of(10 * SECOND)


@dataclass
class Sale:
    key: str
    amount: int


@dataclass
class Total:
    key: str
    start: int
    amount: int


@dataclass
class Result:
    name: str
    value: str


def parse(record: Any) -> Sale:
    key, amount = record.value().decode().split()
    return Sale(key, int(amount))


def total_of(key: str, window: hf.TimeWindow, amount: int) -> Total:
    return Total(key, window.start, amount)


def results_of(sales: hf.KeyedStream) -> hf.DataStream:
    totals = sales.window(TENS).sum(lambda sale: sale.amount, total_of, uid="totals").returns(Total)
    small = totals.filter(lambda total: total.amount < 100)
    sessions = sales.window(hf.EventTimeSessionWindows.with_gap(4 * SECOND)).sum(lambda sale: sale.amount, total_of, uid="sessions")
    best = totals.window_all(TENS).top(2, hf.descending("amount"), uid="best")
    largest = sales.window(hf.TumblingEventTimeWindows.of(timedelta(hours=1))).top(2, hf.descending("amount"), uid="largest")
    return small.map(lambda total: Result(f"small {total.key} {total.start}", str(total.amount))).union(
        sessions.map(lambda total: Result(f"session {total.key} {total.start}", str(total.amount))),
        best.map(lambda top: Result(f"best {top.window.start} {top.rank}", f"{top.value.key} {top.value.amount}")),
        largest.map(lambda top: Result(f"largest {top.value.key} {top.rank}", str(top.value.amount))),
        sales.distinct(7 * SECOND, uid="distinct").map(lambda sale: Result(f"distinct {sale.key} {sale.amount}", str(sale.amount))),
    )


def table(name: str, **options: Any) -> hf.PostgresSink:
    return hf.PostgresSink(DATABASE, f"{SCHEMA}.{name}", password="${env:HOLDFAST_SECRET_PG}", **options)


env = hf.StreamExecutionEnvironment()
source = hf.KafkaSource(
    "sales", {"bootstrap.servers": BROKERS}, starting_offsets=hf.KafkaOffsetsInitializer.earliest(),
    bounded=hf.KafkaOffsetsInitializer.offsets({("sales", 0): int(END)}),
)
strategy = hf.WatermarkStrategy.for_bounded_out_of_orderness(10 * SECOND).with_idleness(SECOND).with_quiet(SECOND)
sales = env.from_source(source, parse, uid="sales").assign_timestamps_and_watermarks(strategy)
results = results_of(sales.returns(Sale).key_by(lambda sale: sale.key))
results.sink_to(table("newest", key=["name"]), uid="newest")
results.final(uid="final").sink_to(table("settled"), uid="settled")
env.execute("revisions")

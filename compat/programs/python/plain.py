"""Three jobs that leave their guarantees to the defaults: plain.py counter|join|holds BROKERS DATABASE SCHEMA

The programs of the same name in the other languages give the same results. Nothing here is to be changed for a new client."""

import sys
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

import holdfast as hf

KIND, BROKERS, DATABASE, SCHEMA = sys.argv[1:]
SECOND = timedelta(seconds=1)


@dataclass
class Event:
    key: str
    amount: int


@dataclass
class Result:
    name: str
    value: str


def parse(record: Any) -> Event:
    key, amount = record.value().decode().split()
    return Event(key, int(amount))


def read(topic: str, **options: Any) -> hf.DataStream:
    return env.from_source(hf.KafkaSource(topic, {"bootstrap.servers": BROKERS}, **options), parse, uid=topic)


def from_start(topic: str) -> hf.DataStream:
    return read(topic, starting_offsets=hf.KafkaOffsetsInitializer.earliest())


def by_key(stream: hf.DataStream) -> hf.KeyedStream:
    return stream.returns(Event).key_by(lambda event: event.key)


def table(name: str, **options: Any) -> hf.PostgresSink:
    return hf.PostgresSink(DATABASE, f"{SCHEMA}.{name}", password="${env:HOLDFAST_SECRET_PG}", **options)


def price_of(order: Event, price: Event) -> Result:
    return Result(order.key, str(order.amount * price.amount))


def total_of(key: str, window: hf.TimeWindow, amount: int) -> Result:
    return Result(f"total {key} {window.start}", str(amount))


env = hf.StreamExecutionEnvironment()
if KIND == "counter":
    sums = by_key(read("words")).reduce(lambda a, b: Event(a.key, a.amount + b.amount), uid="sums")
    sums.map(lambda event: f"{event.key} {event.amount}").print()
elif KIND == "join":
    priced = by_key(from_start("orders")).join_table(by_key(from_start("prices")), price_of, row_type=Event, uid="join")
    priced.sink_to(table("priced"), uid="priced")
else:
    strategy = hf.WatermarkStrategy.for_bounded_out_of_orderness(10 * SECOND).with_idleness(SECOND).with_quiet(SECOND)
    windows = by_key(from_start("sales").assign_timestamps_and_watermarks(strategy)).window(hf.TumblingEventTimeWindows.of(10 * SECOND))
    totals = windows.sum(lambda sale: sale.amount, total_of, uid="totals").returns(Result)
    totals.sink_to(table("newest", key=["name"]), uid="newest")
    totals.sink_to(table("settled"), uid="settled")
    totals.key_by(lambda total: total.name).map(lambda total: total, uid="alert").sink_to(table("alerts"), uid="alerts")
env.execute(KIND)

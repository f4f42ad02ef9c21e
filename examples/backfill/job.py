"""Computes each shop's daily revenue from an archive, and continues with a topic."""
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from os import environ

import holdfast as hf

CUTOVER = datetime(2026, 3, 2, 12, tzinfo=timezone.utc)  # a time that both sources cover


@dataclass
class Order:
    shop: str
    cents: int
    at: datetime


@hf.windowed(hf.TumblingEventTimeWindows.of(timedelta(days=1)), cents=hf.Sum(lambda order: order.cents))
def daily(shop: str, window: hf.TimeWindow, cents: int) -> str:
    return f"{window.start_time.date()} {shop}: {cents}"


kafka = {"bootstrap.servers": environ["KAFKA"]}
topic = hf.KafkaSource("orders", kafka, format=hf.Json(), event_time="at")
archive = hf.FileSource("archive", hf.Csv(), event_time="at")

env = hf.StreamExecutionEnvironment().enable_strict_time()
old = env.from_source(archive, Order, uid="archive").filter(lambda order: order.at < CUTOVER)
live = env.from_source(topic, Order, uid="topic").filter(lambda order: order.at >= CUTOVER)
old.union(live).key_by(lambda order: order.shop).process(daily, uid="daily").print()
env.execute("backfill")

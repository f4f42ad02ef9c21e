"""Shows whether a job behaves as in 0.3.0 or as in 0.4.0: editions.py BROKERS

Nothing here is to be changed for a new client."""

import sys
from dataclasses import dataclass
from datetime import timedelta

import holdfast as hf


@dataclass
class Order:
    sku: str
    size: str | None = None
    id: str = "none"


second = timedelta(seconds=1)
env = hf.StreamExecutionEnvironment()
source = hf.KafkaSource("orders", {"bootstrap.servers": sys.argv[1]}, starting_offsets=hf.KafkaOffsetsInitializer.earliest())
orders = env.from_source(source, hf.JsonDeserializationSchema(Order), uid="orders")
orders = orders.assign_timestamps_and_watermarks(hf.WatermarkStrategy.for_bounded_out_of_orderness(second).with_quiet(second))
articles = orders.key_by(lambda order: (order.sku, order.size))
pairs = articles.interval_join(articles).between(timedelta(0), second).process(lambda order, _: f"{order.sku} pair", uid="pairs")
windows = orders.key_by(lambda order: order.sku).window(hf.TumblingEventTimeWindows.of(second))
closed = windows.count(lambda sku, window, count: sku, uid="windows")
alerts = closed.key_by(str).map(lambda sku: f"{sku} alert", uid="alerts")
orders.map(lambda order: f"{order.sku} id={order.id}").union(pairs, closed.map(lambda sku: f"{sku} window"), alerts).print()
env.execute("editions")

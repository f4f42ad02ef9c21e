"""The jobs of queries_test.go."""
from dataclasses import dataclass
from datetime import datetime, timedelta
from os import environ

import holdfast as hf

PASSWORD = "${env:HOLDFAST_SECRET_PG}"


@dataclass
class Product:
    id: int
    name: str


@dataclass
class Purchase:
    id: int
    product_id: int
    quantity: int
    at: datetime


@dataclass
class Total:
    product: str
    sold: int


def over_list(env: hf.StreamExecutionEnvironment) -> None:
    products = env.from_collection([Product(1, "tea"), Product(2, "tea"), Product(4, "café")])
    totals = env.sql(environ["QUERY"], Total, uid="totals", products=products)
    totals.map(lambda total: f"total {total.product} {total.sold}").print()


def over_tables(env: hf.StreamExecutionEnvironment) -> None:
    products = env.from_source(hf.PostgresSource(environ["DATABASE"], "products", password=PASSWORD), Product)
    purchases = env.from_source(hf.PostgresSource(environ["DATABASE"], "purchases", password=PASSWORD))
    totals = env.sql(environ["QUERY"], hf.Change[Total], uid="totals", products=products, purchases=purchases)
    totals.sink_to(hf.PostgresSink(environ["DATABASE"], environ["TABLE"], key="product", password=PASSWORD), uid="table")


def over_topics(env: hf.StreamExecutionEnvironment) -> None:
    brokers = {"bootstrap.servers": environ["KAFKA"]}
    earliest = hf.KafkaOffsetsInitializer.earliest()
    changes = hf.KafkaSource(environ["PRODUCTS"], brokers, starting_offsets=earliest, format=hf.Debezium())
    products = hf.SqlInput(env.from_source(changes, hf.Change[Product], uid="products"), key="id")
    rows = hf.KafkaSource(environ["PURCHASES"], brokers, starting_offsets=earliest, format=hf.Json())
    watermarks = hf.WatermarkStrategy.for_bounded_out_of_orderness(timedelta(seconds=1))
    purchases = env.from_source(rows, Purchase, uid="purchases").assign_timestamps_and_watermarks(watermarks)
    unique = purchases.key_by(lambda purchase: purchase.id).distinct(timedelta(hours=1), uid="unique")

    totals = env.sql(environ["QUERY"], hf.Change[Total], uid="totals", products=products, purchases=unique)
    totals.sink_to(hf.KafkaSink(environ["TOTALS"], brokers, format=hf.Json()), hf.to_upsert, uid="topic")
    copied = unique.map(lambda p: Purchase(p.id, p.product_id, p.quantity, p.at))
    windows = env.sql(environ["WINDOWS"], Total, uid="windows", purchases=hf.SqlInput(copied, event_time="at"))
    windows.sink_to(hf.PostgresSink(environ["DATABASE"], environ["TABLE"], password=PASSWORD), uid="table")


job = hf.StreamExecutionEnvironment()
{"list": over_list, "tables": over_tables, "topics": over_topics}[environ["QUERY_OVER"]](job)
job.execute("queries")

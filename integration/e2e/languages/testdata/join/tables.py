"""The job of jointables_test.go."""
from dataclasses import dataclass
from os import environ

import holdfast as hf


@dataclass
class Row:
    key: str
    record: str


env = hf.StreamExecutionEnvironment()
kafka = {"bootstrap.servers": environ["KAFKA"]}
orders = env.from_source(hf.KafkaSource(environ["ORDERS"], kafka), uid="orders").key_by(lambda order: order.split("=")[0])
if "DATABASE" in environ:
    rows = env.from_source(hf.PostgresSource(environ["DATABASE"], "rows", password="${env:HOLDFAST_SECRET_PG}"), Row, uid="rows")
else:
    rows = env.from_source(hf.FileSource(environ["DIRECTORY"], hf.Json(), watch="2 s"), Row, uid="rows").key_by(lambda row: row.key)
joined = orders.join_table(rows, lambda order, row: f"{order} {row.record}", uid="join")
joined.sink_to(hf.KafkaSink(environ["JOINED"], kafka), uid="joined")
env.execute(environ["JOB"])

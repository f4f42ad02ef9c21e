"""The job of joins_test.go."""
from os import environ

import holdfast as hf


def key(record: str) -> str:
    return record.split("=")[0]


env = hf.StreamExecutionEnvironment()
kafka = {"bootstrap.servers": environ["KAFKA"]}
orders, rows = (env.from_source(hf.KafkaSource(environ[name.upper()], kafka), uid=name).key_by(key) for name in ("orders", "rows"))
joined = orders.join_table(rows, lambda order, row: f"{order} {row}", uid="join", wait_for_table=None if environ["WAITS"] == "true" else False)
joined.sink_to(hf.KafkaSink(environ["JOINED"], kafka), uid="joined")
env.execute(environ["JOB"])

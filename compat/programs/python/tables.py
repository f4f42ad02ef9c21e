"""Keeps copies of two tables of PostgreSQL, and histories with every version of their rows: tables.py DATABASE SCHEMA

The programs of the same name in the other languages write the same rows. Nothing here is to be changed for a new client."""

import sys
from dataclasses import dataclass
from typing import Any

import holdfast as hf

DATABASE, SCHEMA = sys.argv[1:]
PASSWORD = "${env:HOLDFAST_SECRET_PG}"


@dataclass
class Account:
    id: int
    version: int


def table(name: str, **options: Any) -> hf.PostgresSink:
    return hf.PostgresSink(DATABASE, f"{SCHEMA}.{name}", password=PASSWORD, **options)


env = hf.StreamExecutionEnvironment()
for name in ("small", "large"):
    source = hf.PostgresSource(DATABASE, name, password=PASSWORD, properties={"chunk.max-rows": "20"})
    changes = env.from_source(source, Account, uid=name)
    changes.sink_to(table(f"{name}_copy", key=["id"]), uid=f"{name}-copy")
    versions = changes.flat_map(lambda change: [change.after] if change.after else [])
    versions.sink_to(table(f"{name}_history"), uid=f"{name}-history")
env.execute("tables")

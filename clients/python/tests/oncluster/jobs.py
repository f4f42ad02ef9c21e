"""Runs jobs on real servers. TestConnectors_Python of integration/e2e/connectors starts those, and runs the files of this directory."""

import json
import os
import pathlib
import subprocess
import tempfile
import threading
import uuid
from dataclasses import dataclass
from decimal import Decimal

import holdfast as hf

PATIENCE = 60  # s


@dataclass
class Order:
    customer: str
    amount: Decimal
    at: int = 0
    note: str = "none"


def environment() -> hf.StreamExecutionEnvironment:
    env = hf.StreamExecutionEnvironment()
    env.set_restart_strategy(hf.RestartStrategies.fixed_delay_restart(2, 10))
    return env


def unique() -> str:
    return "t" + uuid.uuid4().hex[:12]


def directory(**files: str) -> pathlib.Path:
    path = pathlib.Path(tempfile.mkdtemp(dir=os.environ["FILES"]))
    for name, text in files.items():
        (path / name).write_text(text, encoding="utf-8")
    return path


def execute(env: hf.StreamExecutionEnvironment, name: str = "") -> None:
    watchdog = threading.Timer(PATIENCE, env.stop)
    watchdog.start()
    try:
        env.execute(name or unique())
    finally:
        watchdog.cancel()


def collect(stream: hf.DataStream, name: str = "") -> list:
    batches = {}
    stream.sink_committed(lambda batch: batches.setdefault(batch.id, batch.values))
    execute(stream._env, name)
    return [value for values in batches.values() for value in values]


def lines(path: pathlib.Path) -> list[str]:
    return [line for file in sorted(path.glob("[!._]*")) for line in file.read_text(encoding="utf-8").splitlines()]


def rows(path: pathlib.Path) -> list[dict]:
    return list(map(json.loads, lines(path)))


def sql(statement: str) -> list[str]:
    return subprocess.check_output([os.environ["PSQL"], "-XAtqc", statement, os.environ["DATABASE"]], text=True).splitlines()


def table_sink(table: str, **options) -> hf.PostgresSink:
    return hf.PostgresSink(os.environ["DATABASE"], table, password="${env:HOLDFAST_SECRET_PG}", **options)

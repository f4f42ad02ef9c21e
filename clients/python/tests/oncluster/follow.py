"""The job of integration/e2e/connectors/follow_test.go: it copies a table, with a class for its rows and without one."""

import os
from dataclasses import dataclass

from holdfast import PostgresSink, PostgresSource, StreamExecutionEnvironment


@dataclass
class Account:
    id: int
    n: int
    notes: str | None


if __name__ == "__main__":
    env = StreamExecutionEnvironment.get_execution_environment()
    url, password = os.environ["DATABASE"], "${env:HOLDFAST_SECRET_PG}"
    source = PostgresSource(url, "accounts", password=password)
    env.from_source(source, Account, uid="typed").sink_to(PostgresSink(url, "typed", key="id", password=password))
    env.from_source(source, uid="untyped").sink_to(PostgresSink(url, "untyped", key="id", password=password))
    env.execute("follow")

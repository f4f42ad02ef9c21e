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
    typed = env.from_source(source, Account, uid="typed")
    typed.sink_to(PostgresSink(url, "typed", key="id", password=password))
    counts = typed.as_events().filter(lambda change: change.after and change.after.n > 0).map(lambda change: change.after.n)
    counts.key_by(lambda n: n).sum(uid="total").print()
    untyped = env.from_source(source, uid="untyped")
    untyped.sink_to(PostgresSink(url, "untyped", key="id", password=password))
    untyped.filter(lambda change: change.after["n"] == 0).sink_to(PostgresSink(url, "low", key="id", password=password))
    env.execute("follow")

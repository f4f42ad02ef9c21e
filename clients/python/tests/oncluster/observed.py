"""The program of integration/e2e/observing, which describes it."""

import logging
import sys
import time

import holdfast as hf


def read(split: str, cursor: str, limit: int) -> hf.Page:
    first = int(cursor or 0)
    return hf.Page(range(first, first + 10), str(first + 10), wait=50)


def parse(n: int) -> str:
    if n == 13:
        raise ValueError("unlucky")
    return f"order {n}"


class Enrich(hf.MapFunction):
    def open(self, runtime_context: hf.RuntimeContext) -> None:
        metrics = runtime_context.get_metrics_group()
        self.orders = metrics.counter("orders")
        metrics.add_group("cache", "eu").gauge("<size>\x1b", lambda: 1.5)
        metrics.gauge("broken", lambda: 1 / 0)
        for amount in 5, 10, 500:
            metrics.histogram("amount", (10, 100)).update(amount)
        for i in range(300):
            metrics.add_group("many").counter(str(i))
        logging.getLogger("shop").warning("the cache is cold\x1b")

    def map(self, value: str) -> str:
        self.orders.inc()
        return f"{value} enriched"


def risk(order: str) -> str:
    time.sleep(0.01)
    return f"{order} checked"


class Faulty(hf.MapFunction):
    broken = False

    def map(self, value: str) -> str:
        return value

    def open(self, runtime_context: hf.RuntimeContext) -> None:
        explode("open")

    def close(self) -> None:
        explode("close")

    def snapshot_state(self, checkpoint: int) -> None:
        Faulty.broken = True
        explode("snapshot")


def explode(hook: str) -> None:
    if Faulty.broken:
        raise OSError(f"no database in {hook}")


logging.basicConfig(level=logging.INFO)
env = hf.StreamExecutionEnvironment.get_execution_environment()
times = hf.WatermarkStrategy.for_monotonous_timestamps()
times = times.with_timestamp_assigner(lambda n, _: 1000 if n % 50 == 49 else 1_000_000 + 100 * n)
orders = env.from_source(hf.CursorSource(read, ["a", "b"]), uid="numbers").assign_timestamps_and_watermarks(times).map(parse)
if sys.argv[1:]:
    orders = orders.map(Faulty())
windows = orders.map(Enrich(), "enrich").map(risk).key_by(lambda _: "all").window(hf.TumblingEventTimeWindows.of(1000))
windows.reduce(lambda _, b: b).uid("newest").print()
env.execute()

"""Windows of every kind, joins and timers: pending.py BROKERS TOPIC=END...

The programs of the same name in the other languages print the same lines. Nothing here is to be changed for a new client."""

import os
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

import holdfast as hf


@dataclass
class Event:
    """A record of the form "key amount". In a table, the amount 0 deletes the row."""

    key: str
    amount: int


def parse(record: Any) -> Event:
    key, amount = record.value().decode().split()
    return Event(key, int(amount))


def amount_of(event: Event) -> int:
    return event.amount


def by_key(stream: hf.DataStream) -> hf.KeyedStream:
    return stream.returns(Event).key_by(lambda event: event.key)


def seconds(count: int) -> timedelta:
    return timedelta(seconds=count)


class Spread(hf.AggregateFunction):
    """An aggregate of the program's own."""

    def create_accumulator(self) -> tuple[int, int]:
        return 0, 0

    def add(self, value: Event, accumulator: tuple[int, int]) -> tuple[int, int]:
        return accumulator[0] + 1, accumulator[1] + value.amount**2

    def merge(self, a: tuple[int, int], b: tuple[int, int]) -> tuple[int, int]:
        return a[0] + b[0], a[1] + b[1]

    def get_result(self, accumulator: tuple[int, int]) -> str:
        return f"{accumulator[0]}/{accumulator[1]}"


def line(uid: str, shown: Callable[[Any], Any] = str) -> Callable[[str, Any, Any], str]:
    """Leaves out the times of windows that do not go by event time."""
    if uid.startswith("count") or uid == "clock":
        return lambda key, window, value: f"{uid} {key} {shown(value)}"
    return lambda key, window, value: f"{uid} {key} {window.start} {window.end} {shown(value)}"


MINUTES = hf.TumblingEventTimeWindows.of(seconds(60))


@hf.windowed(MINUTES, least=hf.Min(amount_of), most=hf.Max(amount_of), average=hf.Average(amount_of))
def several(key: str, window: hf.TimeWindow, least: int, most: int, average: float) -> Iterator[str]:
    for uid, value in (("min", least), ("max", most), ("average", int(average * 100))):
        yield line(uid)(key, window, value)


def windows(orders: hf.DataStream) -> None:
    keyed = by_key(orders)
    timed = {
        "tumbling": MINUTES,
        "sliding": hf.SlidingEventTimeWindows.of(seconds(60), seconds(20)),
        "session": hf.EventTimeSessionWindows.with_gap(seconds(15)),
    }
    kinds = {name: keyed.window(assigner) for name, assigner in timed.items()}
    kinds |= {"count": keyed.count_window(4), "count-sliding": keyed.count_window(5, 2)}
    kinds |= {f"{name}-lateness": keyed.window(assigner).allowed_lateness(seconds(60)) for name, assigner in timed.items()}
    for name, windowed in kinds.items():
        windowed.sum(amount_of, line(f"{name}-sum"), uid=f"{name}-sum").print()
        if not name.endswith("lateness"):
            windowed.aggregate(Spread(), line(f"{name}-own"), uid=f"{name}-own").print()
        listed = line(f"{name}-values", lambda events: ",".join(str(event.amount) for event in events))
        windowed.apply(listed, uid=f"{name}-values").print()
    keyed.process(several, uid="several").print()
    moved = keyed.window(hf.TumblingEventTimeWindows.of(seconds(60), seconds(10)))
    moved.reduce(lambda a, b: Event(a.key, a.amount + b.amount), line("reduce", amount_of), uid="reduce").print()

    late = hf.OutputTag("late")
    counted = keyed.window(MINUTES).side_output_late_data(late).count(line("with-late-output"), uid="with-late-output")
    counted.print()
    counted.get_side_output(late).map(lambda event: f"late {event.key} {event.amount}").print()

    days = hf.TumblingEventTimeWindows.of(timedelta(days=1), time_zone="Europe/Berlin")
    keyed.window(days).early_results(timedelta(hours=1)).count(line("early"), uid="early").print()
    once = by_key(orders.filter(lambda event: event.key == "c"))
    once.window(hf.ProcessingTimeSessionWindows.with_gap(seconds(120))).count(line("clock"), uid="clock").print()


def pair(uid: str) -> Callable[[Event, Event | None], str]:
    return lambda left, right: f"{uid} {left.key} {left.amount} {right.amount if right else 'none'}"


def joins(orders: hf.KeyedStream, topics: dict[str, hf.DataStream]) -> None:
    payments = by_key(topics["payments"])
    for how, name in (("inner", "join"), ("left", "left-join")):
        orders.join(payments, how).window(MINUTES).apply(pair(f"window-{name}"), uid=f"window-{name}").print()
        near = orders.interval_join(payments, how).between(seconds(-10), seconds(30))
        near.process(pair(f"interval-{name}"), uid=f"interval-{name}").print()
    for topic, uid in (("prices", "table-join"), ("stalled", "waiting-join"), ("rates", "as-of-join")):
        rows = topics[topic].map(lambda event: (event.key, event if event.amount else None))
        orders.join_table(rows, pair(uid), how="left", as_of=topic == "rates", row_type=Event, uid=uid).print()


class Reminders(hf.KeyedProcessFunction):
    """Keeps the records of each key in a list and a map. A timer prints the one of 40 seconds ago, and removes it."""

    def open(self, ctx: hf.RuntimeContext) -> None:
        self.times = ctx.get_list_state(hf.ListStateDescriptor("times", int))
        self.waiting = ctx.get_map_state(hf.MapStateDescriptor("open", Event, key_type=int))

    def process_element(self, value: Event, ctx: Any) -> None:
        self.times.add(ctx.timestamp())
        self.waiting.put(ctx.timestamp(), value)
        ctx.timer_service().register_event_time_timer(ctx.timestamp() + 40_000, "remind")

    def on_timer(self, timestamp: int, ctx: Any) -> Iterator[str]:
        at = timestamp - 40_000
        yield f"timers {ctx.get_current_key()} {timestamp} {list(self.times.get()).index(at)} {self.waiting.get(at).amount}"
        self.waiting.remove(at)


def slow(event: Event) -> Event:
    """While COMPAT_SLOW is set, records wait before this function, so a checkpoint has them in flight."""
    if os.environ.get("COMPAT_SLOW"):
        time.sleep(0.1)
    return event


def main(brokers: str, *ends: str) -> None:
    env = hf.StreamExecutionEnvironment.get_execution_environment()
    strategy = hf.WatermarkStrategy.for_bounded_out_of_orderness(seconds(5))
    strategy = strategy.with_idleness(timedelta(hours=1)).with_quiet(timedelta.max)
    topics = {}
    for topic, end in (text.split("=") for text in ends):
        source = hf.KafkaSource(
            topic, {"bootstrap.servers": brokers}, starting_offsets=hf.KafkaOffsetsInitializer.earliest(),
            bounded=hf.KafkaOffsetsInitializer.offsets({(topic, 0): int(end)}),
        )
        topics[topic] = env.from_source(source, parse, uid=topic).assign_timestamps_and_watermarks(strategy)
    windows(topics["orders"])
    punctual = by_key(topics["orders"].filter(lambda event: event.amount < 900))
    joins(punctual, topics)
    punctual.process(Reminders(), uid="timers").print()
    slowed = by_key(topics["backlog"]).map(slow, uid="slow").set_parallelism(2)
    hours = by_key(slowed).window(hf.TumblingEventTimeWindows.of(timedelta(hours=1)))
    hours.sum(amount_of, line("in-flight"), uid="in-flight").print()
    env.execute("pending")


if __name__ == "__main__":
    main(*sys.argv[1:])

"""Runs generated jobs with the Python client. It reads a request from each line of its standard input, and writes a reply when
that job has ended. It ends with its input.

The functions change the items that they get and those that they have emitted, as Python programs often do."""

from __future__ import annotations

import inspect
import json
import os
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any

import holdfast as hf
from holdfast.testing import StreamTest

ORIGIN = 1_700_000_040_000
TOMBSTONE = -1
RANKS = 2


@dataclass
class Item:
    key: str
    tag: str
    n: int


@dataclass
class Node:
    """A node of integration/generated/job, with the names of its JSON."""

    id: str
    kind: str
    inputs: list[str] = field(default_factory=list)
    observed: bool = False
    partitions: int = 0
    disorder: int = 0
    by: int = 0
    delay: int = 0
    size: int = 0
    slide: int = 0
    offset: int = 0
    gap: int = 0
    count: int = 0
    aggregate: str = ""
    lateness: int = 0
    lateOutput: bool = False
    calendar: Any = ""
    zone: str = ""
    early: int = 0
    reversed: bool = False
    lower: int = 0
    upper: int = 0
    left: bool = False
    full: bool = False
    fails: int = 0
    once: bool = False
    policy: str = ""
    failed: bool = False
    padding: int = 0

    def check(self, n: int) -> None:
        if self.fails and n % self.fails == 0 and not (self.once and self.failed):
            self.failed = True
            raise ValueError(f"{self.id} fails for {n}")

    def decode(self, value: str) -> Item:
        if value == "tick":
            return Item("", "-", 0)
        key, n = value.split()
        self.check(int(n))
        return Item(key, n + "_" * self.padding, int(n))

    def map(self, item: Item) -> Item:
        time.sleep(self.delay / 1000)
        item.n += self.by
        self.check(item.n - self.by)
        return item

    async def call(self, item: Item) -> Item:
        return self.map(item)

    def rekey(self, item: Item) -> Item:
        item.tag = f"{item.key}:{item.tag}"
        item.key = f"r{item.n % self.by}"
        return item

    def pair(self, left: Item | None, right: Item | None) -> Item:
        left = left or Item(right.key if right else "", "none", 0)
        item = Item(left.key, f"{left.tag}+{right.tag if right else 'none'}", (left.n * 31 + (right.n if right else 0)) % 1000)
        self.check(item.n)
        return item

    def result(self, key: str, window: Any, n: int) -> Item:
        self.check(n)
        if self.count:
            return Item(key, "#", n)
        return Item(key, f"{window.start - ORIGIN}..{window.end - ORIGIN}", n)

    def ranked(self, ranked: hf.Ranked[Item]) -> Item:
        item = self.result(ranked.value.key, ranked.window, ranked.value.n)
        item.tag += f"#{ranked.rank}"
        return item

    def assigner(self) -> Any:
        if self.calendar:
            return hf.CalendarWindows.of(self.calendar, time_zone=self.zone)
        if self.gap:
            return hf.EventTimeSessionWindows.with_gap(ms(self.gap))
        if self.slide:
            return hf.SlidingEventTimeWindows.of(ms(self.size), ms(self.slide), ms(self.offset))
        return hf.TumblingEventTimeWindows.of(ms(self.size), ms(self.offset))


def ms(count: int) -> timedelta:
    return timedelta(milliseconds=count)


def number(item: Item) -> int:
    return item.n


def odd(item: Item) -> int | None:
    return item.n if item.n % 2 else None


def split(item: Item) -> Iterator[Item]:
    yield item
    item.n += 1
    item.tag += "'"
    yield item


def add(a: Item, b: Item) -> Item:
    a.n += b.n
    return a


def row_of(line: str) -> dict[str, Any]:
    node, key, tag, n = line.split()
    return {"node": node, "key": key, "tag": tag, "n": int(n)}


def by_key(stream: hf.DataStream) -> hf.KeyedStream:
    return stream.key_by(lambda item: item.key)


class Running(hf.MapFunction):
    """The function of the kinds running, lag and tally. It fails after it has changed its state."""

    def __init__(self, kind: str, check: Callable[[int], None]) -> None:
        self.kind, self.check = kind, check

    def open(self, ctx: hf.RuntimeContext) -> None:
        self.last = ctx.get_state(hf.ValueStateDescriptor("last", Item))

    def map(self, value: Item) -> Item:
        n, last = value.n, self.last.value()
        before = last.n if last else 0
        if self.kind == "running":
            value.n = (before + n) % 1000
        elif self.kind == "tally":
            value.tag, value.n = f"#{before + 1}", before + 1
        self.last.update(value)
        if self.kind == "lag":
            value = Item(value.key, value.tag, (31 * before + n) % 1000)
        self.check(n)
        return value


class Timeout(hf.KeyedProcessFunction):
    """Emits the sum of a key's items once the key has been silent for a size. Each item moves its timer."""

    def __init__(self, size: int, check: Callable[[int], None]) -> None:
        self.size, self.check = size, check

    def open(self, ctx: hf.RuntimeContext) -> None:
        self.due = ctx.get_state(hf.ValueStateDescriptor("due", int))
        self.sum = ctx.get_state(hf.ValueStateDescriptor("sum", int))

    def process_element(self, value: Item, ctx: Any) -> None:
        if (old := self.due.value()) is not None:
            ctx.timer_service().delete_event_time_timer(old)
        due = ctx.timestamp() + self.size
        ctx.timer_service().register_event_time_timer(due)
        self.due.update(due)
        self.sum.update(((self.sum.value() or 0) + value.n) % 1000)
        self.check(value.n)

    def on_timer(self, timestamp: int, ctx: Any) -> Iterator[Item]:
        yield Item(ctx.get_current_key(), f"@{timestamp - ORIGIN}", self.sum.value() or 0)
        self.due.clear()
        self.sum.clear()


class Timers(hf.KeyedProcessFunction):
    """Holds each item back until the next multiple of a size. A second timer just after that is deleted by the first."""

    def __init__(self, size: int, check: Callable[[int], None]) -> None:
        self.size, self.check = size, check

    def open(self, ctx: hf.RuntimeContext) -> None:
        self.waiting = ctx.get_map_state(hf.MapStateDescriptor("waiting", list[int], key_type=int))

    def process_element(self, value: Item, ctx: Any) -> None:
        due = (ctx.timestamp() // self.size + 1) * self.size
        self.waiting.put(due, [*(self.waiting.get(due) or ()), value.n])
        ctx.timer_service().register_event_time_timer(due)
        ctx.timer_service().register_event_time_timer(due + 1)

    def on_timer(self, timestamp: int, ctx: Any) -> Iterator[Item]:
        if timestamp % self.size:
            yield Item(ctx.get_current_key(), "decoy", 1)
        elif ctx.timer_service().current_watermark() >= timestamp:  # as a function that sorts by time would ask
            numbers = self.waiting.get(timestamp) or []
            self.waiting.remove(timestamp)
            ctx.timer_service().delete_event_time_timer(timestamp + 1)
            for n in numbers:
                yield Item(ctx.get_current_key(), f"@{timestamp - ORIGIN}", n)
                self.check(n)


class Squares(hf.AggregateFunction):
    """An aggregate of the program's own, which changes its accumulator in place."""

    def create_accumulator(self) -> list[int]:
        return [0, 0]

    def add(self, value: Item, accumulator: list[int]) -> list[int]:
        accumulator[0] += 1
        accumulator[1] += value.n**2 % 1000
        return accumulator

    def merge(self, a: list[int], b: list[int]) -> list[int]:
        return [a[0] + b[0], a[1] + b[1]]

    def get_result(self, accumulator: list[int]) -> int:
        return sum(accumulator)


class Builder:
    """Makes the operators of a job with the public API."""

    def __init__(self, job: dict[str, Any], letters: hf.KafkaSink | None = None) -> None:
        self.nodes = [Node(inputs=node.pop("in", []), padding=job.get("padding", 0), **node) for node in job["nodes"]]
        self.letters = letters
        self.waits = None if job.get("bare") else False  # only a bare case has rows that race with values
        self.lines: list[hf.DataStream] = []

    def build(self, source: Callable[[Node], hf.DataStream]) -> hf.DataStream:
        """Returns the lines of all observed nodes."""
        streams: dict[str, hf.DataStream] = {}
        for node in self.nodes:
            if node.kind == "source":
                stream = self.guarded(node, source(node)).filter(lambda item: item.key != "", uid=f"{node.id}-ticks")
            else:
                stream = self.guarded(node, self.operator(node, *(streams[name] for name in node.inputs)))
            streams[node.id] = stream if node.kind == "union" else stream.returns(Item)
            if node.observed:
                self.observe(node.id, stream)
        return self.lines[0].union(*self.lines[1:]) if len(self.lines) > 1 else self.lines[0]

    def action(self, policy: str) -> hf.RecordErrors:
        if policy == "retry":
            return hf.retry(initial_backoff=ms(5))
        return hf.dead_letter(self.letters) if policy == "dead-letter" else hf.skip() if policy == "skip" else hf.fail()

    def guarded(self, node: Node, stream: hf.DataStream) -> hf.DataStream:
        return stream.on_record_error(self.action(node.policy)) if node.policy else stream

    def observe(self, name: str, stream: hf.DataStream) -> None:
        self.lines.append(stream.map(lambda item: f"{name} {item.key} {item.tag.replace('_', '')} {item.n}", uid=f"{name}-line"))

    def operator(self, node: Node, first: hf.DataStream, second: Any = None) -> hf.DataStream:
        how = "full" if node.full else "left" if node.left else "inner"
        match node.kind:
            case "map":
                return first.map(lambda item: node.map(item), uid=node.id)
            case "filter":
                return first.filter(lambda item: item.n % node.by != 0, uid=node.id)
            case "split":
                return first.flat_map(split, uid=node.id)
            case "rekey":
                return first.map(lambda item: node.rekey(item), uid=node.id)
            case "rebalance":
                return first.rebalance().map(lambda item: item, uid=node.id)
            case "union":
                return first.union(second)
            case "final":
                return first.final(uid=node.id)
            case "async":
                return first.map_async(node.call, uid=node.id, capacity=node.by)
            case "distinct":
                return by_key(first).distinct(ms(node.size), uid=node.id)
            case "running" | "lag" | "tally":
                return by_key(first).map(Running(node.kind, lambda n: node.check(n)), uid=node.id)
            case "timeout":
                return by_key(first).process(Timeout(node.size, lambda n: node.check(n)), uid=node.id)
            case "timers":
                return by_key(first).process(Timers(node.size, lambda n: node.check(n)), uid=node.id)
            case "window":
                late = hf.OutputTag(f"{node.id}-late") if node.lateOutput else None
                results = self.window(node, by_key(first), late)
                if late:
                    self.observe(f"{node.id}.late", results.get_side_output(late))
                return results
            case "windowJoin":
                return by_key(first).join(by_key(second), how).window(node.assigner()).apply(node.pair, uid=node.id)
            case "intervalJoin":
                joined = by_key(first).interval_join(by_key(second), how)
                return joined.between(ms(node.lower), ms(node.upper)).process(node.pair, uid=node.id)
        rows = second.map(lambda item: (item.key, None if item.n == TOMBSTONE else item), uid=f"{node.id}-rows")
        as_of = node.kind == "asOfJoin"
        return by_key(first).join_table(rows, node.pair, how, as_of=as_of, row_type=Item, uid=node.id, wait_for_table=self.waits)

    def window(self, node: Node, keyed: hf.KeyedStream, late: hf.OutputTag | None) -> hf.DataStream:
        if node.aggregate == "named" and not node.count:
            named: list[tuple[str, Any]] = [("total", hf.Sum(number)), ("count", hf.Count())][:: -1 if node.reversed else 1]
            decorate = hf.windowed(
                node.assigner(), allowed_lateness=ms(node.lateness), late_output=late, early_results=ms(node.early), **dict(named)
            )
            function = decorate(lambda key, window, total, count: node.result(key, window, total * 7 + count))
            return keyed.process(function, uid=node.id)
        windowed = keyed.count_window(node.count, node.slide) if node.count else keyed.window(node.assigner())
        if node.lateness:
            windowed = windowed.allowed_lateness(ms(node.lateness))
        if node.early:
            windowed = windowed.early_results(ms(node.early))
        if late:
            windowed = windowed.side_output_late_data(late)
        match node.aggregate:
            case "top":
                ranks = windowed.top(RANKS, hf.descending(number), uid=node.id)
                return ranks.map(lambda ranked: node.ranked(ranked), uid=f"{node.id}-result")
            case "count":
                return windowed.count(node.result, uid=node.id)
            case "sum" | "min" | "max":
                return getattr(windowed, node.aggregate)(number, node.result, uid=node.id)
            case "nullable":
                return windowed.sum(odd, lambda key, window, n: node.result(key, window, 998 if n is None else n), uid=node.id)
            case "own":
                return windowed.aggregate(Squares(), node.result, uid=node.id)
            case "reduce":
                return windowed.reduce(add, lambda key, window, item: node.result(key, window, item.n), type=Item, uid=node.id)

        def listed(key: str, window: Any, items: list[Item]) -> Item:
            n = 0
            for item in items:
                n = {"ordered": (n * 31 + item.n) % 1000003, "named": n + item.n * 7 + 1, "kept": n + item.n}[node.aggregate]
            return node.result(key, window, n)

        return windowed.apply(listed, type=Item, uid=node.id)


def on_cluster(request: dict[str, Any]) -> None:
    name, job, properties = request["name"], request["job"], {"bootstrap.servers": request["brokers"]}
    guarantee = hf.DeliveryGuarantee[job["guarantee"].upper().replace("-", "_")]
    builder = Builder(job, hf.KafkaSink(f"{name}-letters", properties, guarantee))
    env = hf.StreamExecutionEnvironment.get_execution_environment()
    if not job.get("bare"):
        env.set_parallelism(job["parallelism"])
        env.set_state_backend(job["backend"], memory_max_size=job.get("stateLimit", 0))
        env.set_max_parallelism(job.get("keyGroups", 0))
    if "workingCopy" in job:
        env.set_working_copy_size(job["workingCopy"])
    if job.get("strict"):
        env.enable_strict_time()
    if job.get("policy"):
        env.on_record_error(builder.action(job["policy"]))

    def source(node: Node) -> hf.DataStream:
        if request.get("readsFiles"):
            files = hf.FileSource(f"{request['directory']}/{node.id}-*.jsonl", hf.Json(), event_time="at")
            return env.from_source(files, uid=node.id).map(lambda row: node.decode(row["value"]), uid=f"{node.id}-items")
        topic = f"{name}-{node.id}"
        if job.get("bare"):
            return env.from_source(hf.KafkaSource(topic, properties), lambda record: node.decode(record.value().decode()), uid=node.id)
        ends = hf.KafkaOffsetsInitializer.offsets({(topic, i): end for i, end in enumerate(request["ends"][node.id])})
        records = hf.KafkaSource(topic, properties, starting_offsets=hf.KafkaOffsetsInitializer.earliest(), bounded=ends)
        strategy = hf.WatermarkStrategy.for_bounded_out_of_orderness(ms(node.disorder))
        if job.get("hasty"):
            strategy = strategy.with_idleness(ms(100)).with_quiet(ms(100))
        elif not job.get("strict"):
            strategy = strategy.with_idleness(timedelta(hours=1)).with_quiet(timedelta.max)
        items = env.from_source(records, lambda record: node.decode(record.value().decode()), uid=node.id)
        return items.assign_timestamps_and_watermarks(strategy)

    lines = builder.build(source)
    out = hf.KafkaSink(f"{name}-out", properties) if job.get("bare") else hf.KafkaSink(f"{name}-out", properties, guarantee)
    if table := request.get("table"):
        lines.map(row_of, uid="rows").sink_to(hf.PostgresSink(table["url"], table["name"], key=table["key"]), uid="table")
        if table["final"]:
            lines.final(uid="final").sink_to(out, uid="out")
    elif "directory" in request:
        lines.sink_to(hf.FileSink(f"{request['directory']}/out", hf.Text()), uid="out")
    else:
        lines.sink_to(out, uid="out")
    env.execute(name)


def with_helper(request: dict[str, Any]) -> list[str]:
    builder = Builder(request["job"])
    names = [node.id for node in builder.nodes if node.kind == "source"]

    def build(*streams: hf.DataStream) -> hf.DataStream:
        texts = dict(zip(names, streams))
        lines = builder.build(lambda node: texts[node.id].map(lambda value: node.decode(value), uid=f"{node.id}-items"))
        return lines.final(uid="final") if request["job"].get("table") else lines

    # StreamTest names its sources after the parameters of the function.
    parameters = [inspect.Parameter(name, inspect.Parameter.POSITIONAL_ONLY) for name in names]
    build.__signature__ = inspect.Signature(parameters)  # type: ignore[attr-defined]
    test = StreamTest(build, configure=lambda env: env.enable_strict_time() if request["job"].get("strict") else None)
    for step in request["steps"]:
        match step["do"]:
            case "send":
                test.send(step["value"], at=step["time"], to=step["source"])
            case "watermark":
                test.watermark(step["time"])
            case "restart":
                test.restart()
            case "end":
                test.end()
    return test.output()


def serve(request: dict[str, Any], writing: threading.Lock) -> None:
    reply: dict[str, Any] = {"name": request["name"]}
    try:
        if "steps" in request:
            reply["lines"] = with_helper(request)
        else:
            on_cluster(request)
    except BaseException:  # the errors of execute are SystemExit
        reply["error"] = traceback.format_exc(limit=-4)
    with writing:
        print(json.dumps(reply), flush=True)


def main() -> None:
    writing = threading.Lock()
    for line in sys.stdin:
        threading.Thread(target=serve, args=(json.loads(line), writing), daemon=True).start()
    os._exit(0)  # jobs may still run


if __name__ == "__main__":
    main()

"""Programs with state as people write them, through a restart: the second process has only what the host keeps."""

import dataclasses
import json
import queue
import threading
from datetime import datetime
from decimal import Decimal

import pytest
from host import cut

import holdfast as hf
from holdfast._proto import job_pb2 as job


@dataclasses.dataclass
class Line:
    sku: str
    count: int


@dataclasses.dataclass
class Cart:
    lines: list[Line] = dataclasses.field(default_factory=list)
    opened: datetime = datetime(2026, 1, 31)


Profile = dataclasses.make_dataclass("Profile", [("visits", int)])
Premium = dataclasses.make_dataclass("Profile", [("visits", int), ("premium", int, dataclasses.field(default=0))])


def pages(event, count):
    """Numbers as keys of a dict."""
    seen = count.value() or {}
    seen[event["n"]] = seen.get(event["n"], 0) + 1
    count.update(seen)
    yield seen


def remember(event, count):
    """A default that the program changes."""
    found = count.value()
    found.append(event["n"])
    count.update(found)
    yield found


def add(event, count):
    """A dataclass in a dataclass."""
    cart = count.value() or Cart()
    cart.lines.append(Line("a", event["n"]))
    count.update(cart)
    yield sum(line.count for line in cart.lines), cart.opened.year


def visit(profile):
    """A class that gets a field more, and loses it again."""

    def function(event, count):
        old = count.value()
        count.update(new := profile(old.visits + 1 if old else 1))
        yield dataclasses.asdict(new)

    return function


def average(event, count):
    """An accumulator that is a tuple, with decimals."""
    total, number = count.value()
    count.update((total + Decimal(event["n"]), number + 1))
    yield count.value()


def value(type_=None, **more):
    return hf.ValueStateDescriptor("count", type_, **more)


PROGRAMS = {
    "numbers as keys": [(value(dict), pages, [{7: 1}, {7: 2}, {7: 1}]), (value(dict), pages, [{7: 3}])],
    "a list as default": [(value(list, default=[]), remember, [[7], [7, 7], [7]]), (value(list, default=list), remember, [[7, 7, 7]])],
    "a class in a class": [(value(Cart), add, [(7, 2026), (14, 2026), (7, 2026)]), (value(Cart), add, [(21, 2026)])],
    "a tuple as accumulator": [
        (value(list, default=(Decimal(0), 0)), average, [(Decimal(7), 1), (Decimal(14), 2), (Decimal(7), 1)]),
        (value(tuple[Decimal, int], default=(0, 0)), average, [(Decimal(21), 3)]),
    ],
    "a field more": [
        (value(Profile), visit(Profile), [{"visits": 1}, {"visits": 2}, {"visits": 1}]),
        (value(Premium), visit(Premium), [{"visits": 3, "premium": 0}]),
        (value(Profile), visit(Profile), [{"visits": 4}]),
    ],
}


def process(host, topic, kafka, state, function, start, expected, stored):
    """Runs one process from an offset, with what is stored for each key, and takes what it flushes."""
    results = queue.Queue()
    env = hf.StreamExecutionEnvironment(host.address)
    events = env.from_source(hf.KafkaSource(topic, {"bootstrap.servers": kafka.address}), lambda record: json.loads(record.value()))
    events.key_by(lambda event: event["user"]).flat_map(hf.stateful(count=state)(function), uid="counter").map(results.put).print()
    running = threading.Thread(target=env.execute, args=(topic,), daemon=True)
    running.start()
    stream = host.stream()
    stream.assign(10, topic, start=start)
    asked = set()
    while len(asked) < (2 if start == 0 else 1):  # users, in one question or in several
        (section,) = (get := stream.expect("get")).sections
        keys = cut(section.key_lengths, section.keys)
        asked.update(keys)
        values = [stored.get(key, b"") for key in keys]
        found = dict(state_id=7, found=bytes(map(bool, values)), value_lengths=list(map(len, values)), values=b"".join(values))
        stream.send(values=dict(request_id=get.request_id, last=True, sections=[found]))
    assert [results.get(timeout=30) for _ in expected] == expected
    stream.send(barrier=dict(checkpoint_id=1))
    while (message := stream.received.get(timeout=30)).WhichOneof("message") != "checkpoint_ready":
        for section in message.flush.sections:
            stored.update(zip(cut(section.key_lengths, section.keys), cut(section.value_lengths, section.values)))
    stream.send(job_ended=dict(status=job.JOB_STATUS_FINISHED))
    running.join(30)


@pytest.mark.parametrize("name", PROGRAMS)
def test_program_continues_with_its_state(host, kafka, name):
    topic, stored, start = name.replace(" ", "-"), {}, 0
    kafka.write(topic, *(json.dumps({"user": user, "n": 7}) for user in "aab"))
    for state, function, expected in PROGRAMS[name]:
        process(host, topic, kafka, state, function, start, expected, stored)
        kafka.write(topic, '{"user": "a", "n": 7}')
        start = start + len(expected)


class Batches(hf.KeyedBatchFunction):
    def open(self, ctx):
        self.count = ctx.get_state(value(int, default=0))

    def process_batch(self, batch, ctx):
        for key, event in zip(batch.keys, batch.values):
            self.count.update_all({key: self.count.get_all([key])[0] + event["n"]})
            yield key, *self.count.get_all([key])


@pytest.mark.parametrize("whole", [False, True])
def test_keys_are_tuples(host, kafka, whole):
    def add(event, ctx):
        count.update(count.value() + event["n"])
        yield ctx.get_current_key(), count.value()

    class Each(hf.KeyedProcessFunction):
        def open(self, ctx):
            nonlocal count
            count = ctx.get_state(value(int, default=0))

        def process_element(self, event, ctx):
            return add(event, ctx)

    count, results, topic = None, queue.Queue(), f"tuples-{whole}"
    kafka.write(topic, *(json.dumps({"user": "a", "n": 7}) for _ in range(2)))
    env = hf.StreamExecutionEnvironment(host.address)
    events = env.from_source(hf.KafkaSource(topic, {"bootstrap.servers": kafka.address}), lambda record: json.loads(record.value()))
    keyed = events.key_by(lambda event: (event["user"], event["n"]))
    counts = keyed.process_batch(Batches(), uid="counter") if whole else keyed.process(Each(), uid="counter")
    counts.map(results.put).print()
    running = threading.Thread(target=env.execute, args=(topic,), daemon=True)
    running.start()
    stream = host.stream()
    stream.assign(10, topic)
    (section,) = (get := stream.expect("get")).sections
    assert section.keys == b'["a",7]'
    stream.answer_absent(get)
    assert [results.get(timeout=30) for _ in range(2)] == [(("a", 7), 7), (("a", 7), 14)]
    stream.send(job_ended=dict(status=job.JOB_STATUS_FINISHED))
    running.join(30)  # a host that closes at once may lose its last message

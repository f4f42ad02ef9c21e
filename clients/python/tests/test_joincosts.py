"""What joins cost, counted in calls and in bytes."""

import contextlib
import pickle
import random
import sys
from dataclasses import dataclass
from datetime import date, datetime, timedelta, timezone
from operator import itemgetter
from types import SimpleNamespace

import pytest
from keyedstate import flushed, opened

import holdfast as hf
from holdfast._proto import operator_pb2 as pb
from holdfast.connectors.connectorsink import SerializedRow
from holdfast.engine.chain.edges import EdgeStage
from holdfast.engine.chain.task import Task
from holdfast.engine.edgecodec.crossing import Pickled
from holdfast.engine.slot.slot import LIMITS
from holdfast.engine.state.undo import Undo
from holdfast.engine.state.workingcopy import WorkingCopy
from holdfast.engine.statecodec.codec import codec_of
from holdfast.engine.statecodec.copies import copied
from holdfast.engine.transport.sinks import Published
from holdfast.engine.window.joinshortcuts import FastTableJoinAsOf
from holdfast.engine.window.parts import ManyParts, Parts
from holdfast.engine.window.values import Values
from holdfast.testing import StreamTest, _Record

NOON = datetime(2024, 5, 1, 12, tzinfo=timezone.utc)


@dataclass
class Event:
    key: str
    number: int
    time: datetime | None = NOON
    day: date = NOON.date()


def calls(function):
    """Runs a function, and returns how many calls of Python functions it has made."""
    count = -1

    def note(_frame, event, _arg):
        nonlocal count
        count += event == "call"

    sys.setprofile(note)
    try:
        function()
    finally:
        sys.setprofile(None)
    return count


def send_batch(test, to, timed_values):
    """Sends values with their times as one batch, as an attempt does."""
    task, batch = test._task, [_Record(value, time, i) for i, (time, value) in enumerate(timed_values)]
    task.deserialize, task.head, task.uid = lambda records: [record.given for record in records], test._heads[to], to
    task.fetch(task.collect(batch))
    task.complete()
    assert task.run(0, len(batch), ()) == len(batch)
    task.time.revise()
    test._node.flush(task.copy)


def keyed(stream):
    return stream.returns(Event).key_by(lambda event: event.key)


def numbers(left, right):
    return left.number, right and right.number


JOINS = {
    "interval": lambda a, b: keyed(a).interval_join(keyed(b)).between(0, 100).process(numbers),
    "left interval": lambda a, b: keyed(a).interval_join(keyed(b), "left").between(0, 100).process(numbers),
    "table": lambda a, b: keyed(a).join_table(keyed(b), numbers, "left"),
    "as-of": lambda a, b: keyed(a).join_table(keyed(b), numbers, "left", as_of=True),
    "window": lambda a, b: keyed(a).join(keyed(b), "left").window(hf.TumblingEventTimeWindows.of(50)).apply(numbers),
    "session": lambda a, b: keyed(a).join(keyed(b), "left").window(hf.EventTimeSessionWindows.with_gap(20)).apply(numbers),
}


def backfill(join, count, per_time=1):
    """Joins values of three keys in random order of time, and returns the calls for each left value."""
    test, rng = StreamTest(JOINS[join]), random.Random(1)
    left = [(1 + n // per_time * 10, Event("xyz"[n // per_time % 3], n)) for n in range(count)]
    right = left[:: 4 * per_time]
    rng.shuffle(left)

    def run():
        send_batch(test, "a", left)
        send_batch(test, "b", right)
        test.end()

    made = calls(run)
    assert len(test.output()) > count // 2
    return made / count


@pytest.mark.parametrize(
    "join, most", [("interval", 150), ("left interval", 195), ("table", 45), ("as-of", 80), ("window", 150), ("session", 200)]
)
def test_a_record_costs_the_same_however_much_its_key_holds(join, most):
    small, large = backfill(join, 400), backfill(join, 4000)
    assert large <= 1.05 * small and large <= most, (small, large)


def test_values_of_one_time_share_the_work_of_an_as_of_join():
    assert backfill("as-of", 2000, per_time=20) <= 25


def one_by_one(test):
    """Turns off everything in a test's attempt that handles several values or timers at once."""
    for stage in test._task.stages:
        stage.combine = None
    for operator, _ in test._task.functions:
        operator.time.series = None


@pytest.mark.parametrize("join", ["table", "as-of"])
@pytest.mark.parametrize("seed", range(3))
def test_a_table_join_takes_batches_and_series_of_timers_like_single_ones(join, seed):
    rng = random.Random(seed)
    together, singly = StreamTest(JOINS[join]), StreamTest(JOINS[join])
    for step in range(30):
        to, earliest = rng.choice("aab"), 10 * step - (30 if step > 22 else 0)
        batch = [(earliest + rng.randrange(1, 60, 5), Event(rng.choice("xy"), 100 * step + n)) for n in range(20)]
        one_by_one(singly)
        for test in together, singly:
            send_batch(test, to, batch)
            if step > 4:
                test.watermark(10 * step, data_time=10 * step - 15 * seed)
            if step % 7 == 0:
                test.restart()
        assert together.output(times=True) == singly.output(times=True)
        assert together.state("x")["left-values"] == singly.state("x")["left-values"]
    for test in together, singly:
        test.watermark(1000)
    assert together.output(times=True) == singly.output(times=True)
    assert (together.state("x"), together.timers("x")) == (singly.state("x"), singly.timers("x"))


def test_an_event_interrupts_a_series_of_timers():
    def pair(left, right):
        if left.number % 7 == 0:
            events.append("barrier")
        return left.number

    def pause(_many):
        stored.append(sum(len(entry.value or ()) for entry in test._task.functions[0][0].tables[0].entries.values()))
        events.clear()

    test, events, stored = StreamTest(lambda a, b: keyed(a).join_table(keyed(b), pair, "left", as_of=True)), [], []
    send_batch(test, "a", [(n, Event("xy"[n % 2], n)) for n in range(1, 21)])
    test._task.time.events, test._task.time.pause = events, pause
    test.end()
    assert test.output() == list(range(1, 21))
    assert [count for count in stored if 0 < count < 20] == [13, 6]


def as_chain_head(test):
    """Treats the test's as-of join as the head of a chain, after which any order will do."""
    (_, join), = test._task.functions
    for stage in test._task.stages:
        stage.times = join.take_times


@pytest.mark.parametrize("how", ["inner", "left"])
@pytest.mark.parametrize("skips", [False, True])
def test_an_as_of_join_whose_table_has_ended_gives_the_same_results_at_once(how, skips, monkeypatch):
    def pair(left, right):
        result = left.number, right and right.number
        if right:
            right.number = -1
        return result

    def build(a, b):
        return keyed(a).join_table(b, pair, how, as_of=True, row_type=Event)

    monkeypatch.setattr(FastTableJoinAsOf, "_may_join_at_once", lambda _: True)
    rng, configure = random.Random(1), lambda env: skips and env.on_record_error(hf.skip())
    rows = [(rng.randrange(1, 90), (key, Event(key, n) if n % 5 else None)) for n in range(30) for key in "xy"]
    values = [(rng.randrange(1, 100), Event(rng.choice("xyz"), n)) for n in range(300)]
    at_once, waiting = StreamTest(build, configure=configure), StreamTest(build, configure=configure)
    for test in at_once, waiting:
        as_chain_head(test)
        send_batch(test, "b", rows)
        send_batch(test, "a", values[:100])
        test.watermark(20)
        test._task.time.tables_ended = test is at_once
        send_batch(test, "a", values[100:])
    assert sum(len(at_once.state(key)["left-values"]) for key in "xyz") == sum(time > 20 for time, _ in values[:100])
    at_once.restart()
    for test in at_once, waiting:
        test.end()
    assert sorted(at_once.output(times=True), key=repr) == sorted(waiting.output(times=True), key=repr)


def to_files(stream):
    stream.sink_to(hf.FileSink("out", hf.Json()))


@pytest.mark.parametrize("then, any_order", [
    (to_files, True),
    (lambda pairs: to_files(pairs.filter(bool).key_by(str).join_table(pairs._env.names, numbers)), True),
    (lambda pairs: pairs.print(), False),
    (lambda pairs: (to_files(pairs), pairs.print()), False),
    (lambda pairs: to_files(pairs.key_by(str).reduce(max)), False),
    (lambda pairs: to_files(pairs._env.names.key_by(str).join_table(pairs, numbers)), False),
    (lambda pairs: pairs.sink_to(hf.PostgresSink("postgres://localhost/shop", "pairs", key="key")), False),
])
def test_only_sinks_that_append_take_results_in_any_order(then, any_order):
    env = hf.StreamExecutionEnvironment("unix:nowhere")
    a, b, env.names = (env.from_source(hf.FileSource(name, hf.Csv(), event_time="time"), Event, uid=name) for name in "abc")
    pairs = JOINS["as-of"](a, b)
    then(pairs)
    env.job_spec("test")
    assert pairs._node.flow.any_order == any_order


@pytest.mark.parametrize("skips", [False, True])
@pytest.mark.parametrize("join", ["window", "session"])
def test_a_key_with_many_windows_has_the_results_of_one_with_few(join, skips, monkeypatch):
    def results(few):
        for module in "parts", "slicedshortcuts", "sessions":
            monkeypatch.setattr(f"holdfast.engine.window.{module}.FEW_PARTS", few)
        test, rng = StreamTest(JOINS[join], configure=lambda env: skips and env.on_record_error(hf.skip())), random.Random(1)
        for step in range(40):
            unstorable = [(200 * step + 2999, Event("x", object()))] * skips
            batch = [(200 * step + rng.randrange(-500, 3000), Event("x", 100 * step + n)) for n in range(5)]
            send_batch(test, rng.choice("ab"), batch + unstorable)
            test.watermark(200 * step, data_time=200 * step - 300)
            if step % 9 == 0:
                test.restart()
        stored = test.state("x"), test.timers("x")
        test.end()
        return stored, test.output(times=True)

    many = results(0)
    assert many == results(10_000) and len(many[1]) > 50


def test_changes_of_many_parts_are_undone():
    parts, undo = ManyParts(Parts({1: "a", 5: "b", 9: "c"})), Undo([])
    undo.begin()
    parts.log_to(undo)
    parts[3], parts[5], parts.unreported = "d", "e", frozenset({3})
    assert (parts.pop(1), parts.starts()) == ("a", [3, 5, 9])
    undo.back()
    assert (parts, parts.starts(), parts.unreported) == ({1: "a", 5: "b", 9: "c"}, [1, 5, 9], frozenset())


def test_each_pair_of_an_as_of_join_gets_a_row_of_its_own():
    def change(left, right):
        right.number += 1
        return right.number

    test = StreamTest(lambda a, b: keyed(a).join_table(keyed(b), change, as_of=True))
    test.send(Event("x", 0), at=1, to="b")
    test.send(*[Event("x", 0)] * 5, at=2, to="a")
    test.end()
    assert test.output() == [1] * 5


@pytest.mark.parametrize("strict", [False, True])
def test_a_table_join_releases_a_hot_key_in_blocks(strict, monkeypatch):
    sizes, take = [], Values.take_some
    monkeypatch.setattr("holdfast.engine.state.orderedmap.BLOCK", 8)
    monkeypatch.setattr(Values, "take_some", lambda self: (taken := take(self), sizes.append(len(taken)))[0])
    test = StreamTest(JOINS["table"], configure=lambda env: strict and env.enable_strict_time())
    send_batch(test, "a", [(1 + n * 7 % 100, Event(key, n * 7 % 100)) for n in range(100) for key in "xy"])
    test.send(Event("x", -1), Event("y", -2), at=1, to="b")
    assert test.output() == [(n, row) for row in (-1, -2) for n in range(100)]
    assert max(sizes) <= 8 and not test.timers("x") and not test.state("x")["left-values"]


class Stored:
    """The values of one key, and the map that a node makes of their flushes."""

    def __init__(self):
        self.values, self.node = Values(self._declare, int), {}

    def _declare(self, descriptor):
        state, hand, self.table, self.copy = opened(descriptor)
        hand("key")
        return state

    def flush(self):
        """Sends the changes to the node, and returns the bytes of their operands."""
        size = sum(len(operand) for entry in self.table.dirty for _, operand in self.table.kind.operations(*entry.change))
        flushed(self.copy, self.node, self.table.kind)
        return size


def test_a_value_that_is_removed_before_a_flush_is_not_sent():
    stored = Stored()
    stored.values.append(5000, 0)
    one = stored.flush()
    for time in range(1000):
        stored.values.append(time, time)
    stored.values.remove(0, 2000)
    assert stored.flush() < one
    stored.values.extend(1, list(range(1000)))
    assert stored.flush() == 1000 * one
    stored.values.remove(0, 6000)
    assert (stored.flush(), stored.node) == (0, {})


def test_the_node_has_the_values_that_the_join_has():
    stored, rng = Stored(), random.Random(1)
    for step in range(5000):
        time, choice = rng.randrange(6), rng.random()
        if choice < 0.3:
            stored.values.append(time, step)
        elif choice < 0.4:
            stored.values.extend(time, [step] * 3)
        elif choice < 0.5:
            stored.values.add(time, 0, step)
        elif choice < 0.7:
            stored.values.remove_one(time, rng.randrange(3))
        elif choice < 0.9:
            stored.values.remove(time, time + rng.randrange(4))
        else:
            stored.flush()
            held = {key: (0, value) for key, (_, value) in (stored.table.current.value or {}).items()}
            assert stored.node.get("key", {}) == held


TIMES = (
    NOON, NOON.replace(tzinfo=None), NOON.replace(microsecond=1), datetime.min, None,
    NOON.astimezone(timezone(timedelta(hours=2))), NOON.astimezone(timezone(timedelta(seconds=30))),
)


def test_state_does_not_compare_each_value_that_has_a_time():
    codec = codec_of(Event, "a state")
    for time in TIMES * 2:
        assert repr(codec.give(codec.hold(Event("x", 1, time)))) == repr(Event("x", 1, time))
    assert calls(lambda: codec.hold(Event("y", 2))) <= 3


@pytest.mark.parametrize("make", [lambda time: Event("x", 1, time), lambda time: {"at": [time, time], "text": "x" * 100_000}])
def test_a_time_in_utc_crosses_an_edge_without_its_zone_being_taken_apart(make):
    crossing, values = Pickled("origin"), list(map(make, TIMES))
    for held in crossing.hold_all(values), list(map(crossing.hold, values)):
        assert repr(crossing.give_all(crossing.unpack(*crossing.pack(held)))) == repr(values)
        assert b"timedelta" not in held[2]
    with pytest.raises(TypeError, match="cannot"):
        crossing.hold([NOON, lambda: 0])
    assert crossing.give(crossing.hold(values[0])) == values[0]


ODD = (
    *TIMES, *(time.replace(tzinfo=timezone.utc) for time in (datetime.min, datetime.max, datetime(1969, 1, 1, microsecond=1))),
    float("nan"), float("inf"), 1.5, True, 1 << 70, "\ud800", "é", b"x", (1, 2), [1], {1: 2}, NOON.date(),
)


@pytest.mark.parametrize("odd", ODD, ids=ascii)
@pytest.mark.parametrize("type_, make", [
    (Event, lambda part: Event("x", 1, part)), (Event, lambda part: Event("x", part)), (dict, lambda part: {"field": part}),
    (list[Event], lambda part: [Event("x", 1, part)]), (list, lambda part: [{"field": part}]),
])
def test_state_encodes_a_batch_like_its_values_one_by_one(type_, make, odd):
    codec, values = codec_of(type_, "a state"), [make(None), make(odd), make(None)]
    if (held := codec.hold_together(values)) is not None:
        assert held == list(map(codec.hold, values))
    with contextlib.suppress(hf.StateError):
        held = list(map(codec.hold, values))
    if held and (together := codec.give_together(held)) is not None:
        assert repr(together) == repr(list(map(codec.give, held)))


@pytest.mark.parametrize("type_, value", [(Event, Event("x", 1)), (list[Event], [Event("x", 1)]), (list, [{"a": 1.5}])])
def test_state_encodes_a_batch_of_plain_values_without_a_call_for_each(type_, value):
    codec, values = codec_of(type_, "a state"), [value] * 1000
    assert codec.give_together(codec.hold_together(values)) == values
    assert calls(lambda: codec.give_together(codec.hold_together(values))) <= 20


@pytest.mark.parametrize("odd", ODD, ids=ascii)
def test_a_batch_of_objects_crosses_an_edge_as_ordinary_pickles(odd):
    crossing, values = Pickled("origin"), [Event("x", 1, NOON, None), Event("y", 2, odd, None)]
    held = crossing.unpack(*crossing.pack(crossing.hold_all(values)))
    assert repr(crossing.give_all(held)) == repr(values)
    assert repr(crossing.give_all([held[1], crossing.hold(values[0])])) == repr(values[::-1])
    assert repr(pickle.loads(held[1])[1]) == repr(vars(values[1]))


@pytest.mark.parametrize("odd", ODD, ids=ascii)
@pytest.mark.parametrize("name", ["at", 7])
def test_a_batch_of_dicts_crosses_an_edge_as_ordinary_pickles(name, odd):
    crossing, values = Pickled("origin"), [{"n": 1, "at": NOON}, {name: odd}, {}]
    held = crossing.unpack(*crossing.pack(crossing.hold_all(values)))
    assert repr(crossing.give_all(held)) == repr(values)
    assert repr(crossing.give_all([held[1], crossing.hold(values[0])])) == repr(values[1::-1])
    assert repr(list(map(pickle.loads, held))) == repr(values)


def test_a_batch_of_flat_objects_crosses_an_edge_without_a_call_for_each():
    crossing, values = Pickled("origin"), [Event("x", 1, NOON, None)] * 1000
    assert calls(lambda: crossing.give_all(crossing.hold_all(values))) <= 20


def test_a_result_takes_few_calls_to_an_edge():
    assign = pb.Assign()
    published = Published(assign, SimpleNamespace(limits=LIMITS), None, None)
    task = Task(assign, {}, WorkingCopy(1, False), published, None)
    stage = EdgeStage(task, pb.EdgeId(), Pickled("origin"), itemgetter("key"), None)
    stage.output.open(published, None)
    stage.each({"key": "x"})
    assert calls(lambda: stage.each({"key": "y"})) <= 10


def test_a_serialized_row_is_not_copied():
    row = SerializedRow(b"{}")
    assert copied(row) is row

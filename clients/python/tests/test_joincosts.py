"""What joins cost, counted in calls and in bytes. `scripts/bench_joins.py` measures their time."""

import random
import sys
from dataclasses import dataclass
from datetime import date, datetime, timedelta, timezone
from operator import itemgetter
from types import SimpleNamespace

import pytest
from keyedstate import flushed, opened

from holdfast._proto import operator_pb2 as pb
from holdfast.codec import codec_of
from holdfast.connectorsink import SerializedRow
from holdfast.copies import copied
from holdfast.crossing import Pickled
from holdfast.edges import EdgeStage
from holdfast.sinks import Published
from holdfast.slot import LIMITS
from holdfast.task import Task
from holdfast.testing import StreamTest, _Record
from holdfast.windowstate import Values
from holdfast.workingcopy import WorkingCopy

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


@pytest.mark.parametrize("join, most", [("interval", 150), ("left interval", 195), ("table", 65), ("as-of", 130)])
def test_a_record_costs_the_same_however_much_its_key_holds(join, most):
    small, large = backfill(join, 400), backfill(join, 4000)
    assert large <= 1.05 * small and large <= most, (small, large)


def test_values_of_one_time_share_the_work_of_an_as_of_join():
    assert backfill("as-of", 2000, per_time=20) <= 62


@pytest.mark.parametrize("seed", range(3))
def test_an_as_of_join_takes_a_batch_like_its_values_one_by_one(seed):
    rng = random.Random(seed)
    together, singly = StreamTest(JOINS["as-of"]), StreamTest(JOINS["as-of"])
    for step in range(30):
        to, earliest = rng.choice("aab"), 10 * step - (30 if step > 22 else 0)
        batch = [(earliest + rng.randrange(1, 60, 5), Event(rng.choice("xy"), 100 * step + n)) for n in range(20)]
        send_batch(together, to, batch)
        for part in [batch] if to == "b" else [[timed] for timed in batch]:
            send_batch(singly, to, part)
        for test in together, singly:
            test.watermark(10 * step, data_time=10 * step - 15 * seed)
            if step % 7 == 0:
                test.restart()
        assert together.output(times=True) == singly.output(times=True)
        assert (together.state("x"), together.timers("x")) == (singly.state("x"), singly.timers("x"))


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
    monkeypatch.setattr("holdfast.orderedmap.BLOCK", 8)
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

"""What is done for a whole batch, or only once for a value of state, gives what taking each record alone gives."""

import dataclasses
import random
from datetime import timedelta
from decimal import Decimal
from functools import partial

import msgspec
import pytest
from keyedstate import opened

import holdfast as hf
from holdfast.engine.chain.stages import Stage
from holdfast.engine.state import decoded
from holdfast.engine.statecodec import typedjson
from holdfast.engine.statecodec.copies import copied
from holdfast.testing import StreamTest

TIMES = hf.WatermarkStrategy.for_bounded_out_of_orderness(timedelta(days=1)).with_timestamp_assigner(lambda event: event[1])
WINDOWS = {
    "tumbling": hf.TumblingEventTimeWindows.of(50, 7), "sliding": hf.SlidingEventTimeWindows.of(60, 40),
    "apart": hf.SlidingEventTimeWindows.of(20, 50), "zoned": hf.TumblingEventTimeWindows.of(50, time_zone="Europe/Berlin"),
    "sessions": hf.EventTimeSessionWindows.with_gap(25), "long sessions": hf.EventTimeSessionWindows.with_gap(80),
}


def in_batches(build, **options):
    """A test that takes the values of each `send` together, as an attempt takes a batch."""
    test = StreamTest(build, **options)
    test._task.chooses_key_type, run = lambda: True, test._task.run
    test._task.run = lambda start, stop, inbox: run(start, len(test._task.batch), inbox)
    return test


def amount(event):
    return event[2]


def aggregated(events, windows, named):
    keyed = events.assign_timestamps_and_watermarks(TIMES).key_by(lambda event: event[0], str)
    if not named:
        return keyed.window(windows).allowed_lateness(30).count(lambda key, window, count: (key, *window, count), uid="window")
    every = dict(count=hf.Count(), sum=hf.Sum(amount), min=hf.Min(amount), max=hf.Max(amount), average=hf.Average(amount))
    return keyed.process(hf.windowed(windows, **every)(lambda key, window, **found: (key, *window, found)), uid="window")


def some_event(rng, now):
    """Mostly in time and with a plain number. Some are late, and some have an amount that cannot be added to the others."""
    number = rng.choice((rng.randrange(-9, 9), rng.uniform(-1e9, 1e9), rng.getrandbits(63)))
    time = now - 90 if rng.random() < 0.01 else now + rng.randrange(80)
    return rng.choice("aaabcde"), time, rng.choice(("7", None, Decimal(1))) if rng.random() < 0.01 else number


@pytest.mark.parametrize("named", [False, True])
@pytest.mark.parametrize("kind", WINDOWS)
def test_combined_values_give_the_results_of_single_ones(kind, named, monkeypatch):
    combined, combine = [], Stage._combined
    monkeypatch.setattr("holdfast.engine.chain.stages.UNCOMBINED", 0)
    monkeypatch.setattr(Stage, "_combined", lambda *args: combined.append(combine(*args)) or combined[-1])
    seen = []
    for make in StreamTest, in_batches:
        rng = random.Random(1)
        test = make(lambda events: aggregated(events, WINDOWS[kind], named), configure=lambda env: env.on_record_error(hf.dead_letter("failed")))
        for now in range(1000, 2600, 40):
            test.send(*[some_event(rng, now) for _ in range(rng.randrange(4, 25))])
            test.watermark(now + rng.randrange(39))
        test.end()
        seen.append((repr(test.output(times=True)), [letter.unit for letter in test.dead_letters()], test.totals("window")))
    assert seen[0] == seen[1]
    assert combined.count(True) == 0 if kind == "apart" else combined.count(True) > 20


def test_a_join_in_the_chain_of_its_source_requests_the_keys_of_a_batch_together():
    def joined(numbers):
        even, odd = (numbers.filter(lambda n, rest=rest: n % 2 == rest).key_by(lambda n: n // 2) for rest in (0, 1))
        return even.interval_join(odd, how="left").between(0, 10).process(lambda left, right: (left, right))

    test, requests = in_batches(joined), []
    fetch = test._task.fetch
    test._task.fetch = lambda missing: requests.append(fetch(missing))
    test.send(*range(101), at=5)
    assert len(requests) == 1
    test.end()
    assert test.output() == [(n, n + 1) for n in range(0, 100, 2)] + [(100, None)]


@dataclasses.dataclass
class Plain:
    count: int
    more: float | list | None = None


@dataclasses.dataclass(slots=True)
class Slotted:
    count: int
    more: float | list | None = None


class Struct(msgspec.Struct):
    count: int
    more: float | list | None = None


@pytest.mark.parametrize("more", [1.5, [1]])
@pytest.mark.parametrize("kind", [dict, Plain, Slotted, Struct])
def test_no_reader_of_a_state_sees_what_another_one_has_changed(kind, more):
    state, hand, *_ = opened(hf.ValueStateDescriptor("state", kind))
    hand("a")
    value = kind(count=1, more=copied(more))
    state.update(value)
    for _ in range(5):
        for changed in value, copied(value):
            fields = changed if kind is dict else {"more": changed.more}
            if type(fields["more"]) is list:
                fields["more"].append(2)
        value.__setitem__("count", 2) if kind is dict else setattr(value, "count", 2)
        value = state.value()
        assert value == kind(count=1, more=more)
    state.update(kind(count=3, more=None))
    assert state.value() == kind(count=3, more=None)


@pytest.mark.parametrize("kind", [Slotted, Struct])
def test_a_copy_shares_no_field_that_can_be_changed(kind):
    value = kind(1, [1])
    copied(value).more.append(2)
    assert value == kind(1, [1]) and copied(kind(1)) == kind(1)


def test_a_value_that_is_read_often_is_decoded_twice_and_few_are_kept():
    asked = []
    values = decoded.Decoded(lambda held: asked.append(held) or {"text": held.decode()})
    assert [values.give(b"a") for _ in range(9)] == [{"text": "a"}] * 9
    assert asked == [b"a", b"a"]
    for n in range(3 * decoded.MOST_VALUES):
        values.give(b"%d" % n)
    assert len(values.makers) <= decoded.MOST_VALUES


@pytest.mark.parametrize("make", [dataclasses.make_dataclass, partial(dataclasses.make_dataclass, slots=True), msgspec.defstruct])
def test_values_with_the_same_types_of_fields_are_compared_once(make, monkeypatch):
    kind = make("Flat", [("count", int), ("level", float)])
    compared, comes_back = [], typedjson.TypedJson._comes_back
    monkeypatch.setattr(typedjson.TypedJson, "_comes_back", lambda *args: compared.append(args) or comes_back(*args))
    state, hand, *_ = opened(hf.ValueStateDescriptor("state", kind))
    hand("a")
    for n in range(5):
        state.update(kind(n << 62, 0.5))
        assert state.value() == kind(n << 62, 0.5)
    assert len(compared) == 1
    state.update(kind(1, float("inf")))
    assert state.value() == kind(1, float("inf"))

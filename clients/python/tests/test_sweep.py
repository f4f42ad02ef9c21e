"""Windows that end at the same moment fire together, with the results, timers and state that firing one by one gives."""

import cProfile
import pstats
import random
from datetime import timedelta

import pytest
from keyedstate import opened
from test_batches import in_batches

import holdfast as hf
from holdfast.engine.chain.timerqueue import Due
from holdfast.engine.window.slicedshortcuts import FastSlicedWindows

TIMES = hf.WatermarkStrategy.for_bounded_out_of_orderness(timedelta(days=1)).with_timestamp_assigner(lambda event: event[1])
SLIDING = hf.SlidingEventTimeWindows.of(100, 20)
WINDOWS = {
    "sliding": SLIDING, "tumbling": hf.TumblingEventTimeWindows.of(50, 7), "uneven": hf.SlidingEventTimeWindows.of(60, 40),
    "apart": hf.SlidingEventTimeWindows.of(20, 50), "zoned": hf.TumblingEventTimeWindows.of(50, time_zone="Europe/Berlin"),
}


def counted(windows, result, lateness=0):
    def build(events):
        keyed = events.assign_timestamps_and_watermarks(TIMES).key_by(lambda event: event[0])
        return keyed.window(windows).allowed_lateness(lateness).count(result, uid="window")

    return in_batches(build)


def stored(test):
    """Returns the timers and the values that a checkpoint would have now."""
    node = test._node
    node.flush(test._task.copy)
    node.keep(test._task.copy)
    return {state: set(timers) for state, timers in node.timers.items()}, {state: dict(of) for state, of in node.values.items()}


def history(windows, lateness, key_type, page):
    """Runs random events and watermarks. Returns the output, and what was stored after each watermark and at cuts between timers."""
    rng, events, cuts = random.Random(1), [], []

    def result(key, window, count):
        if rng.random() < 0.05:
            events.append("barrier")
        return key, *window, count

    def cut(many):
        if events:
            events.clear()
            cuts.append(stored(test))

    def ask(table, until, after):
        due = test._node.due(table, until, after)
        return due if len(due.timers) <= page else Due(due.timers[:page], [], until)

    test, now = counted(windows, result, lateness), 1000
    test._task.time.events, test._task.time.pause, test._task.ask_due = events, cut, ask
    for _ in range(16):
        test.send(*[(key_type(rng.randrange(12)), now + rng.randrange(150)) for _ in range(rng.randrange(4, 25))])
        now += rng.choice((5, 30, 200))
        test.watermark(now - 1, now - rng.choice((1, 1, 1, 40)))
        events.clear()
        cuts.append(stored(test))
    test.end()
    return test.output(times=True), test.totals("window"), cuts, stored(test)


@pytest.mark.parametrize(("key_type", "page", "lateness"), [(int, 1000, 0), (str, 7, 0), (float, 7, 30)])
@pytest.mark.parametrize("kind", WINDOWS)
def test_timers_that_fire_together_do_what_single_ones_do(kind, key_type, page, lateness, monkeypatch):
    monkeypatch.setattr("holdfast.engine.chain.timerqueue.SWEPT", 5)
    monkeypatch.setattr("holdfast.engine.chain.timershortcuts.SWEPT", 5)
    together = history(WINDOWS[kind], lateness, key_type, page)
    monkeypatch.setattr(FastSlicedWindows, "sweeper", lambda _: None)
    assert together == history(WINDOWS[kind], lateness, key_type, page)
    assert len(together[0]) > 30


@pytest.mark.parametrize("kind", WINDOWS)
def test_timers_that_are_all_known_fire_like_those_that_the_node_names(kind, monkeypatch):
    monkeypatch.setattr("holdfast.engine.chain.timerqueue.TRIM_FROM", 5)
    output, totals, _, left = history(WINDOWS[kind], 0, int, 1000)
    monkeypatch.setattr("holdfast.engine.state.workingcopy.WorkingCopy.has_all_keys", lambda _: True)
    monkeypatch.delattr("holdfast.testnode.TimerKey")  # a question for a stored timer would fail
    found = history(WINDOWS[kind], 0, int, 1000)
    assert (found[0], found[1], found[3]) == (output, totals, left)


def python_calls(run):
    """Counts the calls of functions that are written in Python."""
    profile = cProfile.Profile(builtins=False)
    profile.runcall(run)
    return pstats.Stats(profile).total_calls


def test_a_result_of_a_sliding_window_takes_few_calls_and_its_node_hears_of_few_timers():
    test, changes = counted(SLIDING, None), []
    test.send(*[(key, 1000) for key in range(500)])
    flush = test._node.flush
    test._node.flush = lambda copy: (changes.extend(len(table.dirty) for table in copy.tables), flush(copy))
    calls = python_calls(test.end)
    assert test.output() == [1] * 2500
    assert calls < 2500 * 16
    assert sum(changes) == 2 * 500  # each key loses its first timer and its value


def test_a_flat_dict_is_written_and_read_with_few_calls():
    state, hand, *_ = opened(hf.ValueStateDescriptor("state", dict))
    hand("a")

    def write_and_read():
        for n in range(100):
            state.update({"count": n, "level": 0.5, "name": "a", "note": None})
            assert state.value() == {"count": n, "level": 0.5, "name": "a", "note": None}

    assert python_calls(write_and_read) < 100 * 5


def test_a_list_gives_every_kind_of_element_at_each_reading():
    state, hand, *_ = opened(hf.ListStateDescriptor("state", dict))
    hand("a")
    values = [{"a": 1}, {"a": (1, 2)}, {1: 2}, {"a": [1]}, {"a": 1 << 70}, {"a": float("inf")}]
    for count, value in enumerate(values, 1):
        state.update(values[: count - 1][::-1])
        state.add(value)
        for _ in range(3):
            found = state.get()
            assert found == [*values[: count - 1][::-1], value]
            found[0]["changed"] = True

"""None as a key of windows and joins is like NULL in SQL."""

from datetime import date, timedelta

import pytest

import holdfast as hf
from holdfast.testing import StreamTest

SECOND = timedelta(seconds=1)
KEYS = ["a", b"a", 7, 1.5, True, date(2026, 1, 31), ("a", 1)]
WINDOWS = [
    hf.TumblingEventTimeWindows.of(SECOND), hf.SlidingEventTimeWindows.of(SECOND, SECOND), hf.EventTimeSessionWindows.with_gap(SECOND),
]


def keyed(stream, key):
    """Values that begin with ? have no key."""
    return stream.key_by(lambda value: None if value.startswith("?") else key)


def both(left, right):
    return left, right


JOINS = {
    "table": lambda lefts, rights, how: lefts.join_table(rights, both, how),
    "as-of": lambda lefts, rights, how: lefts.join_table(rights, both, how, as_of=True),
    "interval": lambda lefts, rights, how: lefts.interval_join(rights, how=how).between(-SECOND, SECOND).process(both),
    "window": lambda lefts, rights, how: lefts.join(rights, how=how).window(WINDOWS[0]).apply(both),
}


@pytest.mark.parametrize("key", KEYS)
@pytest.mark.parametrize("windows", WINDOWS)
@pytest.mark.parametrize("values", [["?1", "k", "?2"], ["k", "?1", "?2"]])
def test_none_has_windows_of_its_own(key, windows, values):
    test = StreamTest(lambda stream: keyed(stream, key).window(windows).count(lambda key, window, n: (key, n)))
    for value in values:
        test.send(value, at=1)
        test.restart()
    test.send(*values, at=1)
    test.end()
    assert sorted(test.output(), key=lambda result: result[1]) == [(key, 2), (None, 4)]


@pytest.mark.parametrize("key", KEYS)
@pytest.mark.parametrize("join", JOINS)
@pytest.mark.parametrize("how", ["inner", "left"])
def test_none_matches_nothing(key, join, how):
    test = StreamTest(lambda lefts, rights: JOINS[join](keyed(lefts, key), keyed(rights, key), how))
    test.send("?right", at=1, to="rights")
    test.send("?left", at=2, to="lefts")
    test.restart()
    test.send("right", "?right", at=1, to="rights")
    test.send("left", at=2, to="lefts")
    test.end()
    assert sorted(test.output()) == [("?left", None)] * (how == "left") + [("left", "right")]


@pytest.mark.parametrize("join", JOINS)
def test_a_key_with_a_none_part_matches_nothing(join):
    def by_pair(stream):
        return stream.key_by(lambda value: (1, (None if value.startswith("?") else "null",)))

    test = StreamTest(lambda lefts, rights: JOINS[join](by_pair(lefts), by_pair(rights), "left"))
    test.send("?right", "right", at=1, to="rights")
    test.send("?left", "left", at=2, to="lefts")
    test.restart()
    test.end()
    assert sorted(test.output()) == [("?left", None), ("left", "right")]


@pytest.mark.parametrize("join", ["interval", "window"])
def test_a_full_join_keeps_both_sides_through_a_pause(join):
    def by_letter(stream):
        return stream.key_by(lambda value: None if value.startswith("?") else value[0])

    test = StreamTest(lambda lefts, rights: JOINS[join](by_letter(lefts), by_letter(rights), "full").final())
    test.send("a1", "a1", "d1", "?1", at=100, to="lefts")
    test.send("b2", "c2", "?2", at=600, to="rights")
    test.watermark(5000, data_time=0)
    test.restart()
    test.send("a2", at=500, to="rights")
    test.send("b1", at=100, to="lefts")
    test.end()
    pairs = sorted(f"{left or ''}+{right or ''}" for left, right in test.output())
    assert pairs == ["+?2", "+c2", "?1+", "a1+a2", "a1+a2", "b1+b2", "d1+"]


@pytest.mark.parametrize("join", ["table", "as-of"])
def test_a_table_refuses_a_full_join(join):
    with pytest.raises(hf.JobProgramError, match="cannot be a full outer join"):
        StreamTest(lambda lefts, rights: JOINS[join](keyed(lefts, 1), keyed(rights, 1), "full"))


def test_numbers_of_different_types_in_a_key_fail():
    test = StreamTest(lambda lefts, rights: JOINS["interval"](keyed(lefts, ("a", 1)), keyed(rights, ("a", 1.0)), "inner"))
    test.send("left", at=1, to="lefts")
    with pytest.raises(Exception, match="have int and float in the same part"):
        test.send("right", at=1, to="rights")


def test_numbers_of_different_types_fail_only_if_they_could_be_equal():
    count = hf.stateful(seen=hf.ValueStateDescriptor("seen", int))(lambda value, seen: value)
    test = StreamTest(lambda numbers: numbers.key_by(lambda number: ("a", number)).map(count))
    test.send(1, 1.5, 2, 2.5)
    with pytest.raises(Exception, match="have int and float in the same part"):
        test.send(2.0)


def test_a_function_refuses_none():
    test = StreamTest(lambda values: keyed(values, "a").process(lambda value, ctx: [ctx.get_current_key()]))
    with pytest.raises(Exception, match="only windows and joins take None"):
        test.send("?")

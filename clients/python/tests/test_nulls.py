"""The built-in aggregates skip None, as those of SQL skip nulls. SQLite gives the expected results."""

import itertools
import sqlite3

import pytest

import holdfast as hf
from holdfast.testing import StreamTest

SEQUENCES = list(itertools.product([None, -2, 5.5], repeat=3))
AGGREGATES = {"sum": hf.Sum, "min": hf.Min, "max": hf.Max, "avg": hf.Average}
WINDOWS = [hf.TumblingEventTimeWindows.of(100), hf.SlidingEventTimeWindows.of(100, 10), hf.EventTimeSessionWindows.with_gap(15)]


def in_sql(function, values):
    query = f"SELECT {function}(column1) FROM (VALUES {', '.join(['(?)'] * len(values))})"
    return sqlite3.connect(":memory:").execute(query, values).fetchone()[0]


def number(row):
    return row[1]


def results(apply):
    """Sends each sequence under its index, so that slices and sessions are merged, and returns the result of the window from 0 on."""
    test = StreamTest(lambda rows: apply(rows.key_by(lambda row: row[0])))
    for place, time in enumerate([0, 20, 10]):
        test.send(*[(key, values[place]) for key, values in enumerate(SEQUENCES)], at=time)
        test.restart()
    test.end()
    return {key: result for key, start, result in test.output() if start == 0}


@pytest.mark.parametrize("windows", WINDOWS)
@pytest.mark.parametrize("function", AGGREGATES)
def test_an_aggregate_skips_none(function, windows):
    got = results(lambda keyed: keyed.window(windows).aggregate(AGGREGATES[function](number), lambda key, w, n: (key, w.start, n)))
    assert got == {key: in_sql(function, values) for key, values in enumerate(SEQUENCES)}


@pytest.mark.parametrize("windows", WINDOWS)
def test_named_aggregates_skip_none(windows):
    decorate = hf.windowed(windows, count=hf.Count(), **{name: kind(number) for name, kind in AGGREGATES.items()})
    got = results(lambda keyed: keyed.process(decorate(lambda key, window, **named: (key, window.start, named))))
    assert got == {key: {"count": 3} | {name: in_sql(name, values) for name in AGGREGATES} for key, values in enumerate(SEQUENCES)}


@pytest.mark.parametrize("method", ["sum", "min", "max", "min_by", "max_by"])
def test_a_rolling_aggregate_skips_none(method):
    got = results(lambda keyed: getattr(keyed, method)(1).map(lambda row: (row[0], 0, row[1])))
    assert got == {key: in_sql(method[:3], values) for key, values in enumerate(SEQUENCES)}


def sum_of(values):
    test = StreamTest(lambda rows: rows.key_by(lambda _: "k").window(WINDOWS[0]).sum(lambda row: row[0], lambda key, window, n: repr(n)))
    test.send(*[(value,) for value in values], at=0)
    test.end()
    return test.output()


@pytest.mark.parametrize("flags", [[True], [False], [None, True], [True, False, True]])
def test_a_sum_counts_true_as_one(flags):
    assert sum_of(flags) == [repr(in_sql("sum", flags))]


def test_count_names_the_way_to_count_by_a_condition():
    with pytest.raises(hf.JobProgramError, match="use Sum"):
        hf.Count(bool)

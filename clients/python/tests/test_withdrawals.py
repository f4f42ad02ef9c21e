"""Results that are withdrawn (rules U1 to U6 of integration/models/README.md)."""

import pytest

from holdfast import (
    AggregateFunction,
    EventTimeSessionWindows,
    FileSink,
    Json,
    PostgresSink,
    StreamExecutionEnvironment,
    TumblingEventTimeWindows,
    TumblingProcessingTimeWindows,
)
from holdfast.engine.window.contents import Contents
from holdfast.testing import StreamTest

SECONDS, MINUTES = TumblingEventTimeWindows.of(1000), TumblingEventTimeWindows.of(60_000)


def row(key, window, value):
    return key, window.start, window.end, value


def counts(words, **options):
    windows = words.key_by(str).window(SECONDS)
    for name, value in options.items():
        windows = getattr(windows, name)(value)
    return windows.count(row, uid="counts")


def sums(rows, windows=MINUTES, key=lambda row: row[0]):
    return rows.key_by(key).window(windows).sum(lambda row: row[3], row, uid="sums")


def with_final(stream):
    return stream, stream.final()


def pause(test, until):
    test.watermark(until, data_time=0)


@pytest.mark.parametrize("strict", [False, True])
def test_a_later_window_waits_for_the_lateness_of_the_first(strict):
    configure = (lambda env: env.enable_strict_time()) if strict else (lambda env: None)
    test = StreamTest(lambda words: with_final(sums(counts(words, allowed_lateness=5000))), configure=configure)
    test.send("a", "a", at=59_000)
    test.watermark(63_000)
    assert test.output() == [("a", 0, 60_000, 2)]
    test.send("a", "b", at=59_500)
    assert sorted(test.standing()) == [("a", 0, 60_000, 3), ("b", 0, 60_000, 1)]
    assert test.output(1) == []
    test.watermark(65_000)
    assert sorted(test.output(1)) == [("a", 0, 60_000, 3), ("b", 0, 60_000, 1)]
    assert test.totals("sums")["late"] == 0


def test_a_withdrawal_finds_the_key_that_an_earlier_version_made_and_runs_no_function():
    calls = []

    def version(key):
        return lambda words: sums(counts(words).map(lambda row: calls.append(row) or (key, *row[1:]), uid="map"))

    test = StreamTest(version("old"))
    test.send("a", at=100)
    pause(test, 120_000)
    test.restart(version("new"))
    test.send("a", at=200)
    test.end()
    assert test.standing() == [("new", 0, 60_000, 2)]
    assert len(calls) == 2
    assert sum(totals.withdrawn for totals in test._totals("counts")) == 1


def test_all_values_that_a_flat_map_makes_of_a_result_are_withdrawn():
    test = StreamTest(lambda words: sums(counts(words).flat_map(lambda row: [row] * (4 - row[3]))))
    test.send("a", at=100)
    pause(test, 120_000)
    assert test.standing() == [("a", 0, 60_000, 3)]
    test.send("a", at=200)
    assert test.standing() == [("a", 0, 60_000, 4)]
    test.send("a", "a", at=200)
    test.end()
    assert test.standing() == []


def test_a_session_splits_when_the_value_that_held_it_together_is_withdrawn():
    gap = EventTimeSessionWindows.with_gap(1500)
    test = StreamTest(lambda words: with_final(sums(counts(words).filter(lambda row: row[3] == 1), gap)))
    for at in 0, 1000, 2000:
        test.send("a", at=at)
    pause(test, 60_000)
    assert test.output() == [("a", 999, 4499, 3)]
    test.send("a", at=1001)
    test.restart()
    test.end()
    assert test.standing() == test.output(1) == [("a", 999, 2499, 1), ("a", 2999, 4499, 1)]


def test_a_ranking_follows_a_revised_count():
    def best(window, rows):
        return max(rows, key=lambda row: row[3])[0], len(rows)

    test = StreamTest(lambda words: counts(words).window_all(SECONDS).apply(best))
    test.send("a", "a", "b", at=100)
    pause(test, 5000)
    assert test.standing() == [("a", 2)]
    test.send("b", "b", at=200)
    test.end()
    assert test.standing() == [("b", 2)]


def test_an_aggregate_needs_no_merge_to_take_provisional_values():
    class Total(AggregateFunction):
        def create_accumulator(self):
            return 0

        def add(self, value, accumulator):
            return accumulator + value[3]

        def get_result(self, accumulator):
            return accumulator

        def merge(self, a, b):
            raise NotImplementedError

    test = StreamTest(lambda words: counts(words).window_all(MINUTES).aggregate(Total()))
    test.send("a", "b", at=100)
    test.send("a", at=1100)
    test.watermark(120_000, data_time=1000)
    test.send("a", at=1200)
    assert test.standing() == [4]
    test.end()
    assert test.standing() == [4]


def test_early_results_are_added_once():
    test = StreamTest(lambda words: sums(counts(words, early_results=1000), key=lambda row: "all"))
    for _ in range(3):
        test.send("a", "b", at=100)
        test.pass_time(1000)
    test.end()
    assert test.output() == [("all", 0, 60_000, 6)]


def test_a_withdrawn_row_leaves_the_table_of_a_join():
    def build(words, orders):
        table = counts(words).with_revisions().filter(lambda row: row[3] == 1).map(lambda row: row[:2])
        return orders.key_by(str).join_table(table, lambda order, start: (order, start), how="left")

    test = StreamTest(build)
    test.send("final", at=100, to="words")
    test.watermark(1000)
    test.send("a", "b", "final", "provisional", at=1100, to="words")
    test.send("b", "final", "provisional", "newer", at=2100, to="words")
    pause(test, 5000)
    test.restart()
    test.send("a", "b", "final", "newer", at=1200, to="words")
    test.send("final", "provisional", at=2200, to="words")
    test.send("a", "b", "final", "provisional", "newer", at=6000, to="orders")
    assert test.output() == [("a", None), ("b", 2000), ("final", 0), ("provisional", 1000), ("newer", 2000)]


def test_a_late_partner_withdraws_unmatched():
    def build(orders, payments):
        joined = orders.key_by(str).interval_join(payments.key_by(str), how="left").between(0, 1000)
        return with_final(joined.process(lambda order, payment: (order, payment is not None)))

    test = StreamTest(build)
    test.send("a", "b", at=100, to="orders")
    pause(test, 5000)
    test.restart()
    test.send("a", at=500, to="payments")
    assert test.output() == [("a", False), ("b", False), ("a", True)]
    assert test.output(1) == []
    test.watermark(5000)
    assert test.output(1) == [("a", True), ("b", False)]


def test_an_as_of_join_is_revised_by_a_row_that_comes_later():
    def build(orders, rates):
        return with_final(orders.key_by(lambda order: order[0]).join_table(rates, lambda order, rate: (order, rate), as_of=True))

    test = StreamTest(build)
    test.send(("a", 1), at=1, to="rates")
    test.send("a1", at=100, to="orders")
    test.send("a2", at=300, to="orders")
    pause(test, 5000)
    test.send(("a", 2), at=200, to="rates")
    test.end()
    assert test.output() == [("a1", 1), ("a2", 1), ("a2", 2)]
    assert test.output(1) == test.standing() == [("a1", 1), ("a2", 2)]


def test_the_longest_wait_passes_a_value_on_and_then_its_change():
    test = StreamTest(lambda words: counts(words).final(longest_wait=60_000))
    test.send("a", "b", at=100)
    pause(test, 5000)
    test.pass_time(30_000)
    assert test.output() == []
    test.pass_time(30_000)
    assert sorted(test.output()) == [("a", 0, 1000, 1), ("b", 0, 1000, 1)]
    test.send("a", at=200)
    test.end()
    assert test.output() == [("a", 0, 1000, 2)]
    assert "changed-after-wait" in test.notices("final")


def test_what_a_keyed_function_makes_of_a_revision_is_late():
    test = StreamTest(lambda words: sums(counts(words).with_revisions().key_by(lambda row: row[0]).map(lambda row: row, uid="same")))
    test.send("a", "a", at=100)
    pause(test, 5000)
    test.send("a", at=200)
    test.end()
    assert test.output() == [("a", 0, 60_000, 2)]
    assert test.totals("sums")["late"] == 1


def test_a_window_in_processing_time_gets_each_result_once():
    test = StreamTest(lambda words: sums(counts(words), TumblingProcessingTimeWindows.of(1000)))
    test.send("a", at=100)
    pause(test, 5000)
    test.send("a", at=200)
    test.watermark(5000)
    test.pass_time(1000)
    assert [row[3] for row in test.output()] == [2]


def test_a_value_right_after_the_last_millisecond_joins_a_session_at_any_pace():
    test = StreamTest(lambda words: words.key_by(str).window(EventTimeSessionWindows.with_gap(1000)).count(row).final())
    test.send("a", at=0)
    test.watermark(999)
    test.send("a", at=1000)
    test.end()
    assert test.output() == [("a", 0, 2000, 2)]


def test_only_sinks_that_append_get_a_final_and_only_after_provisional_results(tmp_path):
    env = StreamExecutionEnvironment("unix:nowhere")
    words = env.from_collection(["a"])
    words.sink_to(FileSink(tmp_path, Json()), uid="raw")
    rows = counts(words).map(list)
    rows.sink_to(FileSink(tmp_path, Json()), uid="files").set_parallelism(3)
    rows.sink_to(PostgresSink("postgres://db/shop", "log"), uid="log")
    rows.sink_to(PostgresSink("postgres://db/shop", "totals", key="word"), uid="totals")
    finals = {operator.uid: operator.parallelism for operator in env.job_spec("job").operators if operator.uid.endswith("-final")}
    assert finals == {"files-final": 3, "log-final": 1}


def test_many_provisional_inputs_make_early_results_rarer(monkeypatch):
    """Each early result reads all inputs, so one after each batch would make the work grow with the square of the keys."""
    monkeypatch.setattr("holdfast.engine.provisional.lifetime.INPUTS_PER_SECOND", 10)
    read, merge = [], Contents._merged_with
    monkeypatch.setattr(Contents, "_merged_with", lambda *args: read.append(1) or merge(*args))
    test = StreamTest(lambda words: counts(words, early_results=1000).window_all(MINUTES).early_results(1000).sum(lambda row: row[3]))
    for first in range(0, 600, 10):
        test.send(*range(first, first + 10), at=0)
        test.pass_time(1000)
    assert 600 < len(read) < 4 * 600
    test.pass_time(64_000)
    assert test.standing() == [600]
    test.end()
    assert test.standing() == [600]

"""Windows on streams: the runs that all clients have, and what only shows on a whole stream."""

import collections
import dataclasses
import json
import pathlib
import random
from datetime import timedelta
from decimal import Decimal
from typing import NamedTuple

import pytest

import holdfast as hf
from holdfast.testing import StreamTest

VECTORS = json.loads((pathlib.Path(__file__).parents[2] / "conformance/windows.json").read_text())
MINUTE = 60_000
END = (1 << 63) - 1


def assigner(vector):
    if "gap_ms" in vector:
        return hf.EventTimeSessionWindows.with_gap(vector["gap_ms"])
    size = vector["size_ms"]
    return hf.SlidingEventTimeWindows.of(size, vector.get("slide_ms", size), vector.get("offset_ms", 0), vector.get("zone"))


def shown(key, window, value):
    return [*window, value]


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize("listed", [False, True])
@pytest.mark.parametrize("vector", VECTORS["runs"], ids=lambda vector: vector["name"])
def test_runs_are_those_of_all_clients(vector, listed, restarts):
    late = hf.OutputTag("late")

    def build(values):
        windows = values.key_by(lambda _: "k").window(assigner(vector))
        windows = windows.allowed_lateness(vector.get("lateness_ms", 0)).side_output_late_data(late)
        counts = windows.apply(lambda key, window, values: [*window, len(values)]) if listed else windows.count(shown)
        return counts, counts.get_side_output(late)

    # The vectors are Flink's, which gives a session up 1 ms sooner.
    test = StreamTest(build, configure=lambda env: "gap_ms" in vector and env.enable_strict_time())
    for step in vector["steps"]:
        if "record" in step:
            test.send("value", at=step["record"])
        else:
            test.watermark(step["watermark"])
        found = test.output(times=True)
        assert [result for result, _ in found] == step.get("results", []), step
        assert all(time == end - 1 for (_, end, _), time in found)
        assert test.output(1) == ["value"] * bool(step.get("late")), step
        if restarts:
            test.restart()
    if vector["steps"][-1].get("watermark") == END:
        assert not any(test.state("k").values()) and test.timers("k") == []


def minutes(stream):
    return stream.key_by(lambda value: "k").window(hf.TumblingEventTimeWindows.of(timedelta(minutes=1)))


@pytest.mark.parametrize("aggregate, values, result", [
    (hf.Count(), [1, 2, 4], 3), (hf.Sum(), [1, 2, 4], 7), (hf.Min(), [3, 1, 2], 1), (hf.Max(len), ["a", "abc", "ab"], 3),
    (hf.Average(), [1, 2, 4.5], 2.5), (hf.Sum(), [Decimal("0.1")] * 3, Decimal("0.3")), (hf.Sum(), [1 << 62] * 4, 1 << 64),
    (hf.Max(), ["é", "z"], "é"), (hf.ToList(), [3, None, 1], [3, None, 1]), (hf.Sum(lambda pair: pair[1]), [("a", 1), ("b", 2)], 3),
])
def test_aggregates(aggregate, values, result):
    test = StreamTest(lambda stream: minutes(stream).aggregate(aggregate))
    for value in values:
        test.send(value, at=5)
        test.restart()
    test.end()
    assert test.output() == [result]


def test_a_function_sees_key_start_and_end():
    class Summary(hf.ProcessWindowFunction):
        def process(self, key, context, elements):
            yield f"{key} {context.window().start} {context.window().end} {list(elements)}"

    test = StreamTest(lambda words: words.key_by(str).window(hf.TumblingEventTimeWindows.of(MINUTE)).aggregate(hf.Count(), Summary()))
    test.send("a", "b", "a", at=MINUTE)
    test.watermark(2 * MINUTE - 1)
    assert test.output() == ["a 60000 120000 [2]", "b 60000 120000 [1]"]
    test = StreamTest(lambda words: words.key_by(lambda _: 1).window(hf.TumblingEventTimeWindows.of(MINUTE)).process(Summary()))
    test.send("late", at=30)
    test.send("early", at=10)
    test.end()
    assert test.output() == ["1 0 60000 ['early', 'late']"]


@dataclasses.dataclass
class Order:
    id: str


class Payment(NamedTuple):
    id: str


@pytest.mark.parametrize("value", [Order("a"), Payment("a")])
def test_values_of_own_types(value):
    """They need their type where a window keeps them, and the error says where to name it."""
    def build(stream):
        return minutes(stream).apply(lambda key, window, values: values)

    with pytest.raises(hf.StateError, match=rf"returns\({type(value).__name__}\) on the stream"):
        StreamTest(build).send(value)
    test = StreamTest(lambda stream: build(stream.returns(type(value))))
    test.send(value)
    test.restart()
    test.end()
    assert test.output() == [[value]]


def test_own_aggregate_and_reduce():
    class Spread(hf.AggregateFunction):
        def create_accumulator(self):
            return {}

        def add(self, value, accumulator):
            accumulator[value] = accumulator.get(value, 0) + 1
            return accumulator

        def get_result(self, accumulator):
            return sorted(accumulator.items())

        def merge(self, a, b):
            return {key: a.get(key, 0) + b.get(key, 0) for key in a.keys() | b.keys()}

    sliding = hf.SlidingEventTimeWindows.of(2 * MINUTE, MINUTE)
    test = StreamTest(lambda stream: stream.key_by(lambda _: "k").window(sliding).aggregate(Spread()))
    test.send("a", "b", at=0)
    test.send("a", at=MINUTE)
    test.end()
    assert test.output() == [[("a", 1), ("b", 1)], [("a", 2), ("b", 1)], [("a", 1)]]
    test = StreamTest(lambda stream: minutes(stream).reduce(lambda a, b: a if len(a) >= len(b) else b))
    test.send("a", "abc", "xyz")
    test.end()
    assert test.output() == ["abc"]


@hf.windowed(hf.TumblingEventTimeWindows.of(timedelta(minutes=1)), count=hf.Count(), longest=hf.Max(len), all=hf.ToList())
def per_minute(word, window, count, longest, all):
    yield f"{word} {window.start} {count} {longest} {all}"


def test_windowed_function():
    test = StreamTest(lambda words: words.key_by(lambda word: word[0]).process(per_minute))
    test.send("a", "bc", "abc", at=1)
    test.end()
    assert test.output() == ["a 0 2 3 ['a', 'abc']", "b 0 1 2 ['bc']"]
    assert list(per_minute("a", hf.TimeWindow(0, 1), 1, 2, [])) == ["a 0 1 2 []"]


def test_early_results_of_what_has_changed():
    test = StreamTest(lambda stream: minutes(stream).early_results(timedelta(seconds=10)).count(shown), clock=5_000)
    test.send("x", at=0)
    test.send("x", at=MINUTE)
    test.pass_time(4_999)
    assert test.output() == []
    test.pass_time(1)
    assert test.output(times=True) == [([0, MINUTE, 1], MINUTE - 1), ([MINUTE, 2 * MINUTE, 1], 2 * MINUTE - 1)]
    test.pass_time(60_000)
    assert test.output() == []
    test.send("x", at=MINUTE)
    test.watermark(MINUTE - 1)
    assert test.output() == [[0, MINUTE, 1]]
    test.restart()
    test.pass_time(10_000)
    assert test.output() == [[MINUTE, 2 * MINUTE, 2]]
    test.end()
    assert test.output() == [[MINUTE, 2 * MINUTE, 2]]


@pytest.mark.parametrize("windows, results", [
    (hf.TumblingProcessingTimeWindows.of(1000), [[5000, 6000, 2], [6000, 7000, 1]]),
    (hf.SlidingProcessingTimeWindows.of(2000, 1000), [[4000, 6000, 2], [5000, 7000, 3], [6000, 8000, 1]]),
    (hf.ProcessingTimeSessionWindows.with_gap(1000), [[5500, 7000, 3]]),
])
def test_windows_by_the_clock(windows, results):
    test = StreamTest(lambda stream: stream.key_by(lambda _: "k").window(windows).count(shown), clock=5_500)
    test.send("x", "x", at=77)
    test.pass_time(500)
    test.send("x", at=77)
    test.restart()
    test.pass_time(5000)
    found = test.output(times=True)
    assert [result for result, _ in found] == results and all(time == end - 1 for (_, end, _), time in found)
    assert test.timers("k") == []


def test_windows_by_count():
    test = StreamTest(lambda numbers: numbers.key_by(lambda n: n % 2).count_window(2).sum())
    test.send(1, 2, 3, 5, 4, 7, 9)
    assert test.output() == [4, 6, 12] and test.state(0) == {"windows-json": {}}
    test = StreamTest(lambda numbers: numbers.key_by(lambda _: "k").count_window(3, 2).apply(lambda key, window, values: values))
    for n in range(1, 8):
        test.send(n, at=n)
        test.restart()
    assert test.output() == [[1, 2], [2, 3, 4], [4, 5, 6]]


def test_windows_over_all_values():
    test = StreamTest(lambda numbers: numbers.window_all(hf.TumblingEventTimeWindows.of(10)).sum(None, lambda window, total: (window.end, total)))
    test.send(1, 2, 3)
    test.end()
    assert test.output() == [(10, 6)]
    test = StreamTest(lambda numbers: numbers.key_by(str).count_window_all(3).sum())
    test.send(1, 2, 3)
    assert test.output() == [6]


@pytest.mark.parametrize("build, told", [
    (lambda s: s.window(5), "got 5"), (lambda s: s.window(hf.TumblingEventTimeWindows), "expected windows such as"),
    (lambda s: s.count_window(0), "number of values"), (lambda s: s.count_window(5).allowed_lateness(5), "have no late records"),
    (lambda s: s.window(hf.TumblingProcessingTimeWindows.of(5)).side_output_late_data(hf.OutputTag("late")), "have no late records"),
])
def test_windows_that_cannot_be_are_refused(build, told):
    with pytest.raises(hf.JobProgramError, match=told):
        StreamTest(lambda values: build(values.key_by(str)).count())


def test_functions_that_cannot_be_are_refused():
    async def later(key, window, value):
        return value

    wrong = {"not 5": 5, "coroutine": later, "ProcessWindowFunction": hf.ProcessAllWindowFunction()}
    for told in wrong:
        with pytest.raises(hf.JobProgramError, match=told):
            StreamTest(lambda values: minutes(values).count(wrong[told]))  # noqa: B023
    with pytest.raises(hf.JobProgramError, match=r"Count\(\)"):
        StreamTest(lambda values: minutes(values).aggregate(hf.Count))
    with pytest.raises(hf.JobProgramError, match="called with"):
        hf.windowed(hf.TumblingEventTimeWindows.of(5), count=hf.Count())(lambda key, window: key)


def test_late_values_are_counted():
    test = StreamTest(lambda stream: minutes(stream).count())
    test.watermark(MINUTE)
    test.send("a", "b", at=5)
    assert test.late_records == 2


def counted(windows, records):
    """The counts that follow from all records at once."""
    found = collections.Counter((key, *window) for time, key in records for window in windows.assign(time))
    return sorted([*window, count] for window, count in found.items())


def sessions_of(gap, records):
    found = []
    for time, key in sorted(records, key=lambda record: (record[1], record[0])):
        if found and found[-1][0] == key and time <= found[-1][2]:
            found[-1][2:] = time + gap, found[-1][3] + 1
        else:
            found.append([key, time, time + gap, 1])
    return sorted(found)


@pytest.mark.parametrize("undo", [False, True])
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("size, slide", [(700, 700), (1000, 250), (1000, 300), (300, 1000), (400, 0)])
def test_counts_are_those_of_all_records_at_once(size, slide, seed, undo):
    """Records out of order, watermarks between them, restarts, and with `undo` what happens where failed records are skipped."""
    random.seed(f"{size} {slide} {seed}")
    windows = hf.SlidingEventTimeWindows.of(size, slide, offset=slide // 7) if slide else hf.EventTimeSessionWindows.with_gap(size)
    test = StreamTest(lambda stream: stream.key_by(lambda key: key).window(windows).count(lambda key, window, n: [key, *window, n]))
    records = sorted(((random.randrange(-5000, 5000), random.choice("abc")) for _ in range(150)), key=lambda r: r[0] + random.randrange(900))
    for i, (time, key) in enumerate(records):
        if undo:
            test._task.look_at_sizes(1 << 20)
        test.send(key, at=time)
        if i % 4 == 0 and i + 1 < len(records):
            test.watermark(min(time for time, _ in records[i + 1 :]) - 1)
        if i % 9 == 0:
            test.restart()
    test.end()
    assert sorted(test.output()) == (counted(windows, records) if slide else sessions_of(size, records))
    assert test.late_records == 0 and not any(test.timers(key) or test.state(key)["windows-int64"] for key in "abc")

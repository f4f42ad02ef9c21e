"""Joins, on streams and by what a plain program finds in the same records."""

import random
from datetime import timedelta

import pytest

import holdfast as hf
from holdfast.engine.state.orderedmap import OrderedMap
from holdfast.testing import StreamTest

MINUTE = 60_000


def first(pair):
    return pair[0]


def both(left, right):
    return left, right


def sent(test, events):
    """Sends records of both streams, with the watermark always behind those that are to come."""
    for i, (time, to, value) in enumerate(events):
        test.send(value, at=time, to=to)
        if i % 3 == 0 and i + 1 < len(events):
            test.watermark(min(time for time, _, _ in events[i + 1 :]) - 1)
        if i % 5 == 0:
            test.restart()
    test.end()
    return test.output(times=True)


def events(seed, spread=2000):
    """Records of two streams over three keys, out of order by up to as many ms."""
    random.seed(seed)
    records = [(random.randrange(10_000), random.choice("ab"), (random.choice("xyz"), n)) for n in range(60)]
    return sorted(records, key=lambda record: record[0] + random.randrange(spread))


@pytest.mark.parametrize("how", ["inner", "left"])
@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("lower, upper", [(0, 1500), (-700, 300), (200, 900), (-900, -200)])
def test_interval_join_is_that_of_all_pairs(lower, upper, seed, how):
    test = StreamTest(lambda a, b: a.key_by(first).interval_join(b.key_by(first), how).between(lower, upper).process(both))
    records = events(seed)
    found = sent(test, records)
    a, b = ([(time, value) for time, to, value in records if to == of] for of in "ab")
    wanted = [((left, right), max(t, u)) for t, left in a for u, right in b if left[0] == right[0] and lower <= u - t <= upper]
    if how == "left":
        wanted += [((left, None), max(t, t + upper)) for t, left in a if not any(left == pair[0] for pair, _ in wanted)]
    assert sorted(found, key=str) == sorted(wanted, key=str) and len(wanted) > 10
    assert not any(any(test.state(key).values()) or test.timers(key) for key in "xyz")


def test_unmatched_comes_only_when_the_watermark_says_so():
    late = hf.OutputTag("late")

    def build(orders, payments):
        joined = orders.key_by(first).interval_join(payments.key_by(first), how="left").between(timedelta(0), timedelta(minutes=15))
        found = joined.side_output_late_data(late).process(lambda order, payment: f"{order[0]}: {payment and payment[1]}")
        return found, found.get_side_output(late)

    test = StreamTest(build)
    test.send(("anna", 1), ("ben", 1), at=0, to="orders")
    test.send(("ben", 5), at=MINUTE, to="payments")
    assert test.output() == ["ben: 5"]
    test.watermark(15 * MINUTE - 1)
    assert test.output() == []
    test.watermark(15 * MINUTE)
    assert test.output(times=True) == [("anna: None", 15 * MINUTE)]
    test.send(("anna", 1), at=0, to="orders")
    assert (test.output(), test.output(1)) == ([], [("anna", 1)])


@pytest.mark.parametrize("how", ["inner", "left"])
def test_window_join_is_that_of_all_pairs(how):
    windows = hf.SlidingEventTimeWindows.of(1000, 500)
    test = StreamTest(lambda a, b: a.key_by(first).join(b.key_by(first), how).window(windows).apply(both))
    records = events(7)
    found = sent(test, records)
    a, b = ([(window, value) for time, to, value in records if to == of for window in windows.assign(time)] for of in "ab")
    wanted = [((left, right), w.end - 1) for w, left in a for v, right in b if w == v and left[0] == right[0]]
    if how == "left":
        wanted += [((left, None), w.end - 1) for w, left in a if not any(w == v and left[0] == right[0] for v, right in b)]
    assert sorted(found, key=str) == sorted(wanted, key=str) and len(wanted) > 30


def test_a_table_is_read_before_the_first_value_is_joined():
    def build(orders, rates):
        return orders.key_by(first).join_table(rates, lambda order, rate: f"{order[1]} at {rate}", how="left")

    test = StreamTest(build)
    test.send(("EUR", 1), at=9, to="orders")
    test.send(("EUR", "old"), ("EUR", "new"), at=1, to="rates")
    test.restart()
    assert test.output(times=True) == [("1 at new", 9)]
    test.send(("EUR", None), at=2, to="rates")
    test.send(("EUR", 2), at=10, to="orders")
    assert test.output() == ["2 at None"]


@pytest.mark.parametrize("seed", range(4))
def test_a_table_as_of_the_time_of_the_value(seed):
    test = StreamTest(lambda a, b: a.key_by(first).join_table(b, both, as_of=True))
    records = [(time, to, (key, None if to == "b" and n % 4 == 0 else n)) for time, to, (key, n) in events(seed)]
    found = sent(test, records)
    wanted = []
    for time, to, value in records:
        rows = [(at, i, row[1]) for i, (at, of, row) in enumerate(records) if of == "b" and row[0] == value[0] and at <= time]
        if to == "a" and rows and max(rows)[2] is not None:
            wanted.append(((value, max(rows)[2]), time))
    assert sorted(found, key=str) == sorted(wanted, key=str) and len(wanted) > 10
    assert all(len(test.state(key)["right-values"]) <= 1 for key in "xyz")


def test_joins_that_cannot_be_are_refused():
    for build, told in {
        lambda a, b: a.key_by(first).join(b): "use key_by on the other one",
        lambda a, b: a.key_by(first).interval_join(b.key_by(first)).process(both): "needs its interval",
        lambda a, b: a.key_by(first).interval_join(b.key_by(first)).between(5, 4): "above the upper one",
        lambda a, b: a.key_by(first).interval_join(b.key_by(first), "outer").between(4, 5).process(both): "not 'outer'",
        lambda a, b: a.key_by(first).join_table(b, first): r"called with \(left, right\)",
    }.items():
        with pytest.raises(hf.JobProgramError, match=told):
            StreamTest(build)


def test_a_record_looks_only_at_its_interval(monkeypatch):
    """While one stream is far ahead of the other a key keeps many values: they are sorted once, and not for each record."""
    sorts, sort = [], OrderedMap.__init__
    monkeypatch.setattr(OrderedMap, "__init__", lambda self, entries: (sorts.append(len(entries)), sort(self, entries))[1])
    test, n = StreamTest(lambda a, b: a.key_by(first).interval_join(b.key_by(first)).between(0, 1).process(both)), 3000
    for i in range(n):
        test.send(("x", i * 7 % n), at=10 * (i * 7 % n), to="a")
    test.restart()
    for i in range(n):
        test.send(("x", i), at=10 * i + 1, to="b")
        if i % 100 == 0:
            test.watermark(10 * (i - 50))
    test.end()
    assert test.output() == [(("x", i), ("x", i)) for i in range(n)]
    assert n <= sum(sorts) <= 3 * n


@pytest.mark.parametrize("block", [2, 6, 1024])
def test_ordered_map_follows_its_changes_and_moves_only_one_block(block, monkeypatch):
    monkeypatch.setattr("holdfast.engine.state.orderedmap.BLOCK", block)
    rng, plain = random.Random(1), {bytes([key]): 0 for key in range(0, 80, 3)}
    ordered = OrderedMap(plain)
    for step in range(6000):
        key, first_key, end = (bytes([rng.randrange(80)]) for _ in range(3))
        run, choice = [bytes([key[0] + i]) for i in range(rng.randint(1, 9))], rng.random()
        if choice < 0.4:
            plain[key] = ordered[key] = step
        elif choice < 0.7:
            assert ordered.pop(key) == plain.pop(key, None)
        elif choice < 0.9 and plain.keys().isdisjoint(run):
            ordered.insert_run(run, [step] * len(run))
            plain |= dict.fromkeys(run, step)
        elif choice > 0.9 and (keys := ordered.between(run[0], run[-1] if step % 4 else end)):
            assert ordered.cut(keys) == list(map(plain.pop, keys))
        wanted = sorted(key for key in plain if first_key <= key < end)
        assert (ordered.between(first_key, end), ordered.last(first_key, end)) == (wanted, wanted[-1] if wanted else None)
        assert ordered.first(first_key) == min((key for key in plain if key >= first_key), default=None)
        assert ordered == plain and max(map(len, ordered._blocks)) <= block

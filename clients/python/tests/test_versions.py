"""Windows and joins in new versions of a program, and in the state that earlier releases of the client wrote."""

import struct

import msgspec
import pytest
from test_revisions import both, is_empty, shown, windows_of

import holdfast as hf
from holdfast._proto import job_pb2 as job
from holdfast.engine.chain.timerkeys import TimerKey
from holdfast.engine.statecodec.codec import chunk
from holdfast.engine.window.values import _place
from holdfast.testing import StreamTest

TENS = hf.TumblingEventTimeWindows.of(10)


def named(windows=TENS, **aggregates):
    return lambda values: values.key_by(lambda _: "k").process(hf.windowed(windows, **aggregates)(lambda key, window, **all_: all_), uid="w")


@pytest.mark.parametrize("new, result", [
    (dict(total=hf.Sum(), count=hf.Count()), dict(total=350, count=3)), (dict(total=hf.Sum()), dict(total=350)),
    (dict(count=hf.Count(), top=hf.Max(), total=hf.Sum(), all=hf.ToList()), dict(count=3, top=None, total=350, all=None)),
])
def test_aggregates_are_found_by_their_names(new, result):
    test = StreamTest(named(count=hf.Count(), total=hf.Sum()))
    test.send(100, 200)
    test.restart(named(**new))
    test.send(50)
    test.end()
    assert test.output() == [result]


def test_an_added_aggregate_is_none_in_the_windows_that_had_values():
    sliding = hf.SlidingEventTimeWindows.of(20, 10)
    test = StreamTest(named(sliding, count=hf.Count()))
    test.send(1, at=0)
    test.restart(named(sliding, count=hf.Count(), n=hf.Count(), mean=hf.Average()))
    test.send(4, at=10)
    test.restart()
    test.end()
    assert test.output() == [dict(count=1, n=None, mean=None), dict(count=2, n=None, mean=None), dict(count=1, n=1, mean=4.0)]


@pytest.mark.parametrize("new, why", [
    (named(hf.TumblingEventTimeWindows.of(5), n=hf.Count()), "windows have changed"), (named(n=hf.Sum()), "another kind"),
    (named(hf.EventTimeSessionWindows.with_gap(10), n=hf.Count()), "windows have changed"),
    (lambda values: windows_of(values).count(uid="w"), "lacks the state windows-named"),
])
def test_a_version_that_cannot_take_over_open_windows_is_refused(new, why):
    with pytest.raises(hf.JobProgramError, match=f"operator 'w' is dropped: .*{why}"):
        StreamTest(named(n=hf.Count())).restart(new)


@pytest.mark.parametrize("old, new, results", [(0, 50, [(20, 30, 2), (20, 30, 3, "revision")]), (50, 0, [(20, 30, 2)])])
def test_another_lateness_repeats_and_strands_nothing(old, new, results):
    def build(lateness):
        return lambda values: windows_of(values).allowed_lateness(lateness).count(shown, uid="w")

    test = StreamTest(build(old))
    test.send("a", at=1)
    test.send("b", at=21)
    test.watermark(15)
    assert test.output() == [(0, 10, 1)]
    test.restart(build(new))
    test.send("its window is gone", at=2)
    test.send("c", at=22)
    test.watermark(35)
    test.send("d", at=23)
    test.watermark(1000)
    assert test.output() == results and is_empty(test, "k")


@pytest.mark.parametrize("old, new", [(15, 30), (30, 15)])
def test_other_bounds_strand_no_value_of_a_left_join(old, new):
    def build(upper):
        return lambda a, b: a.key_by(str).interval_join(b.key_by(str), "left").between(0, upper).process(both, uid="j")

    test = StreamTest(build(old))
    test.send("order", at=0, to="a")
    test.restart(build(new))
    test.watermark(29)
    assert test.output() == []
    test.watermark(600)
    assert test.output() == [("order", None)] and is_empty(test, "order")


def test_the_specification_says_what_the_state_means():
    def build(a, b):
        days = hf.TumblingEventTimeWindows.of(86_400_000, -3_600_000, "Europe/Berlin")
        return named(days, n=hf.Count(), all=hf.ToList())(a), a.key_by(str).join_table(b, both, "left", uid="j")

    found = {operator.uid: operator for operator in StreamTest(build)._node.spec.operators}
    assert found["w"].definition == job.OperatorDefinition(
        kind=job.OPERATOR_KIND_WINDOW, windows=dict(size_ms=86_400_000, slide_ms=86_400_000, offset_ms=82_800_000, time_zone="Europe/Berlin"),
        aggregates=[dict(name="n", kind="count"), dict(name="all", kind="values")], wrapped_states=["window-values"],
        withdraws=True,
    )
    assert found["j"].definition == job.OperatorDefinition(
        kind=job.OPERATOR_KIND_TABLE_JOIN, left_outer=True, wrapped_states=["left-values"], withdraws=True, may_wait_for_table=True
    )
    assert [given.table for given in found["j"].inputs] == [False, True]
    assert {state.name: state.only_if_restored for state in found["j"].states} == {
        "left-values": False, "right-values": False, "waiting": True, "row": True, "$event-time": False, "$data-time": False,
        "provisional-inputs": True,
    }


def stored(test, name, key="k"):
    test.restart()
    return test._node.values[test._node.ids["w", name]].get(key)


@pytest.mark.parametrize("build, name, data", [
    (lambda v: windows_of(v).count(uid="w"), "windows-int64", struct.pack("<4q", 20, 1, 40, 1)),
    (lambda v: windows_of(v).early_results(9).aggregate(hf.Sum(), None, float, uid="w"), "windows-float64", struct.pack("<qdqd", 21, 3, 41, 5)),
    (lambda v: windows_of(v, 99).average(uid="w"), "windows-json", bytes(8) + chunk(b'{"sum":8.0,"count":2}')),
    (named(hf.EventTimeSessionWindows.with_gap(50), n=hf.Count(), top=hf.Max()), "windows-named", struct.pack("<qq", 24, 72) + chunk(b'{"n:count":2,"top:max":5}')),
    (lambda v: v.key_by(lambda _: "k").count_window(3).sum(uid="w"), "windows-json", struct.pack("<4q", 0, 2, 12, 22) + chunk(b"8")),
])
def test_windows_are_stored_as_all_clients_store_them(build, name, data):
    test = StreamTest(build)
    test.send(5, at=22)
    test.send(3, at=12)
    assert stored(test, name) == data


def earlier(test, uid, key, timers, **states):
    """Gives a test the state of an earlier release. Its timers have the type of their key."""
    node, octets = test._node, key.encode() if isinstance(key, str) else struct.pack("<q", key)
    for name, value in states.items():
        number = node.ids.get((uid, name)) or node.add_state(uid, name)
        node.values[number][key] = value
    node.timers[node.ids[uid, "$event-time"]] |= {TimerKey(time, octets, "", "" if isinstance(key, str) else "int").encode() for time in timers}
    test.restart()


@pytest.mark.parametrize("record_first", [False, True])
@pytest.mark.parametrize("key", ["k", 7])
@pytest.mark.parametrize("windows, held, results", [
    (TENS, [9, 0, 2], [(0, 10, 2)]),
    (hf.SlidingEventTimeWindows.of(20, 10), [19, {0: 2, 10: 1}, None, 1], [(0, 20, 3), (10, 30, 1)]),  # (-10, 10) has fired
    (hf.EventTimeSessionWindows.with_gap(10), [9, {0: [15, 2], 30: [40, 1]}, None, 1], [(0, 15, 2), (30, 40, 1)]),
])
def test_open_windows_of_an_earlier_release_give_each_result_once(windows, held, results, key, record_first):
    test = StreamTest(lambda keys: keys.key_by(lambda k: k).window(windows).allowed_lateness(5).count(shown, uid="w"))
    earlier(test, "w", key, [held[0]], windows=msgspec.msgpack.encode(held))
    if record_first:
        test.send(key, at=1000)
        test.restart()
    test.watermark(900)
    assert test.output() == results
    test.end()
    assert is_empty(test, key)


def test_aggregates_of_an_earlier_release_take_the_order_of_the_program():
    test = StreamTest(named(count=hf.Count(), mean=hf.Average(), total=hf.Sum()))
    earlier(test, "w", "k", [9], windows=msgspec.msgpack.encode([9, 0, [2, [300.0, 2], 300]]))
    test.send(60)
    test.restart(named(total=hf.Sum(), mean=hf.Average(), count=hf.Count()))
    test.end()
    assert test.output() == [dict(count=3, mean=120.0, total=360)]


def test_windows_by_count_of_an_earlier_release_go_on():
    test = StreamTest(lambda values: values.key_by(lambda _: "k").count_window(4, 2).sum(uid="w"))
    test._node.values[test._node.add_state("w", "windows")]["k"] = msgspec.msgpack.encode([3, {0: [0, 0, 3], 2: [0, 0, 4]}, None, 1])
    test.restart()
    test.send(10, 20, 30)
    assert test.output() == [17, 64]


def entries(*pairs):
    return b"".join(chunk(_place(time)) + chunk(value) for time, value in pairs)


def test_table_joins_of_an_earlier_release_go_on():
    test = StreamTest(lambda a, b: a.key_by(str).join_table(b, both, uid="j"))
    earlier(test, "j", "k", [-(1 << 63) + 1], waiting=entries((5, b'["waited"]')), row=b"11")
    test.send("k", to="a")
    assert sorted(test.output()) == [("k", 11), ("waited", 11)] and test.state("k")["row"] is None
    test = StreamTest(lambda a, b: a.key_by(str).join_table(b, both, "left", as_of=True, uid="j"))
    earlier(test, "j", "k", [5, 15], waiting=entries((5, b'["a"]'), (15, b'["b"]')), rows=entries((1, b"[11]")), deleted=entries((10, b"\1")))
    test.end()
    assert test.output() == [("a", 11), ("b", None)] and is_empty(test, "k")


def test_a_timer_that_two_programs_have_set_gives_one_result():
    test = StreamTest(lambda keys: keys.key_by(int).window(TENS).allowed_lateness(5).count(uid="w"))
    test.send(7)
    earlier(test, "w", 7, [9])
    test.end()
    assert test.output() == [1]


def test_a_lateness_beyond_the_end_of_time_lets_the_job_end():
    test = StreamTest(lambda values: windows_of(values).allowed_lateness((1 << 63) - 1).count())
    test.send("a")
    test.end()
    assert test.output() == [1]

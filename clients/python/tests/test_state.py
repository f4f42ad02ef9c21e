"""Encodings against the golden bytes that all clients share, and the working copy against a plain dict."""

import json
import pathlib
import random
from datetime import timedelta

import pytest
from keyedstate import flushed, forget, opened

import holdfast as hf
from holdfast.engine.slot.slot import LIMITS
from holdfast.engine.state import workingcopy
from holdfast.engine.state.workingcopy import Elements, Entries, Entry, Request, Values
from holdfast.engine.statecodec.codec import BOOL, BYTES, FLOAT64, INT64, STRING, codec_of
from holdfast.engine.statecodec.keys import Keys
from holdfast.errors import StateError
from holdfast.operatorstate import BroadcastState, OperatorListState
from holdfast.state import IntState

VALUES = json.loads((pathlib.Path(__file__).parents[2] / "conformance/values.json").read_text())
CODECS = {"string": STRING, "int64": INT64, "float64": FLOAT64, "bool": BOOL, "bytes": BYTES}


@pytest.mark.parametrize("case", VALUES["encodings"], ids=lambda case: case["name"])
def test_golden_encodings(case):
    codec, at, golden = CODECS[case["type"]], case.get("time_ms", 0), bytes.fromhex(case["bytes"])
    if case["kind"] == "LIST":
        kind, held, change = Elements(codec, at > 0), [(at, value) for value in case["value"]], case["value"]
    elif case["kind"] == "MAP":
        keys = CODECS[case["map_key_type"]]
        entries = {keys.encode(key): value for key, value in case["value"]}
        kind, held, change = Entries(codec, at > 0), {key: (at, value) for key, value in entries.items()}, entries
    else:
        kind = Values(codec, at > 0)
        held, change = (at, case["value"]) if at else case["value"], None
    assert kind.load(b"\x01", [len(golden)], golden) == [held]
    entry = Entry("key", held)
    entry.change = True, change
    _, (ops, _, operand) = kind.columns([entry])
    assert ops == bytes([workingcopy.PUT])
    if not at:  # operands have no times
        assert operand == golden


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("descriptor", [
    hf.ValueStateDescriptor("s", int), hf.ValueStateDescriptor("s", dict), hf.ListStateDescriptor("s", str), hf.MapStateDescriptor("s", int),
], ids=["value", "json", "list", "map"])
def test_what_leaves_is_what_the_program_sees(descriptor, seed):
    state, hand, table, copy = opened(descriptor)
    draw, stored, model = random.Random(seed), {}, {}
    for step in range(400):
        hand(key := draw.choice("abcdefgh"))
        change(state, model, key, draw, step)
        if draw.random() < 0.1:
            flushed(copy, stored, table.kind)
            if draw.random() < 0.5:
                forget(table, stored)
                hand(key)
        assert seen(state) == model.get(key), step
    flushed(copy, stored, table.kind)
    forget(table, stored)
    for key in "abcdefgh":
        hand(key)
        assert seen(state) == model.get(key)


def seen(state):
    if isinstance(state, hf.MapState):
        return dict(state.items()) or None
    return (state.get() or None) if isinstance(state, hf.ListState) else state.value()


def change(state, model, key, draw, step):
    what = draw.random()
    if what < 0.1:
        state.clear()
        model.pop(key, None)
    elif isinstance(state, hf.MapState):
        entry = draw.choice("xyz")
        if what < 0.4:
            state.remove(entry)
            model.get(key, {}).pop(entry, None)
        else:
            state[entry] = step
            model.setdefault(key, {})[entry] = step
        if not model.get(key):
            model.pop(key, None)
    elif isinstance(state, hf.ListState):
        if what < 0.2:
            state.update([str(step)])
            model[key] = [str(step)]
        else:
            state.add(str(step))
            model.setdefault(key, []).append(str(step))
    else:
        model[key] = step if isinstance(state, IntState) else {"n": step}
        state.update(model[key])


def test_value_of_json_cannot_be_changed_behind_the_state():
    state, hand, _, _ = opened(hf.ValueStateDescriptor("s", dict))
    hand("k")
    value = {"a": 1}
    state.update(value)
    value["a"] = 2
    state.value()["a"] = 3
    assert state.value() == {"a": 1}


def test_ttl_is_by_the_clock_of_the_host():
    state, hand, _, copy = opened(hf.ValueStateDescriptor("s", int, ttl=hf.StateTtlConfig(timedelta(seconds=60)), default=0))
    hand("k")
    state.update(5)
    assert state.value() == 5
    copy.set_time(copy.now() + 61_000)
    assert state.value() == 0


def test_state_belongs_to_a_record():
    state, _, _, _ = opened(hf.ValueStateDescriptor("s", int))
    with pytest.raises(StateError, match="only while a record"):
        state.value()


def test_wrong_type_names_the_state():
    state, hand, _, _ = opened(hf.ValueStateDescriptor("total", int))
    hand("k")
    with pytest.raises(StateError, match="'total' has the type int, and cannot keep 'text' of the type str"):
        state.update("text")


def test_keys_of_a_stream_have_one_type():
    keys = Keys()
    assert keys.column([1, 2]) == [1, 2]
    with pytest.raises(TypeError, match="earlier keys were int, but this one is bool"):
        keys.column([3, True])
    floats = Keys()
    assert floats.column([1.0, -0.0]) == floats.column([1.0, 0.0])
    assert floats.give(floats.one(1.5)) == 1.5


def test_requests_stay_within_the_limits():
    _, _, table, copy = opened(hf.ValueStateDescriptor("s", int))
    limits = type(LIMITS)(message_bytes=200, get_keys=7, key_bytes=50)
    wanted = [str(i) * (i % 20) for i in range(1, 60)]
    requests = list(copy.requests([(table, wanted)], limits))
    asked = [key for request in requests for section in request.sections for key in workingcopy.split(section.key_lengths, section.keys)]
    assert asked == [key.encode() for key in wanted]
    for request in requests:
        assert sum(len(section.key_lengths) for section in request.sections) <= 7
        assert sum(len(section.keys) for section in request.sections) <= 100


def test_what_changed_is_not_evicted():
    state, hand, table, copy = opened(hf.ValueStateDescriptor("s", int))
    copy.max_bytes = 5000
    for key in map(str, range(100)):
        hand(key)
        state.update(1)

    def left():
        copy._evict_at = 0
        copy.evict()
        return len(table.entries)

    assert left() == 100
    (changes,) = copy.take()
    assert left() == 100
    table.acknowledged = changes.generation
    assert left() < 100


def test_answer_in_several_parts_is_one():
    _, _, table, _ = opened(hf.ValueStateDescriptor("s", int))
    request = Request()
    request.add(table, None, ["a", "b"], [1, 1], b"ab")
    one = dict(state_id=1, found=b"\x01", value_lengths=[8], values=INT64.encode(7))
    request.fill(workingcopy.pb.Values(sections=[one]))
    assert not request.done
    request.fill(workingcopy.pb.Values(sections=[dict(state_id=1, found=b"\x00", value_lengths=[0])], last=True))
    assert request.done and {key: entry.value for key, entry in table.entries.items()} == {"a": 7, "b": None}


@pytest.mark.parametrize("visible", [False, True])
def test_ttl_of_elements_and_entries(visible):
    visibility = hf.StateVisibility.RETURN_EXPIRED_IF_NOT_CLEANED_UP if visible else hf.StateVisibility.NEVER_RETURN_EXPIRED
    ttl = hf.StateTtlConfig(timedelta(seconds=60), state_visibility=visibility)
    list_, hand, _, copy = opened(hf.ListStateDescriptor("l", int, ttl=ttl))
    map_, hand_map, _, map_copy = opened(hf.MapStateDescriptor("m", int, ttl=ttl))
    hand("k"), hand_map("k")
    for at, name in enumerate("ab"):
        list_.add(at)
        map_[name] = at
        copy.set_time(copy.now() + 40_000)
        map_copy.set_time(map_copy.now() + 40_000)
    assert list_.get() == ([0, 1] if visible else [1])
    assert map_.items() == ([("a", 0), ("b", 1)] if visible else [("b", 1)])
    assert map_.keys() == ["b"]  # reading has removed what was over


def test_reading_refreshes():
    ttl = hf.StateTtlConfig(timedelta(seconds=60), hf.UpdateType.ON_READ_AND_WRITE)
    state, hand, _, copy = opened(hf.ValueStateDescriptor("s", int, ttl=ttl))
    hand("k")
    state.update(1)
    for _ in range(3):
        copy.set_time(copy.now() + 40_000)
        assert state.value() == 1


def test_operator_state_comes_back():
    def rules_of(content):
        return BroadcastState("rules", STRING, codec_of(dict, "rules"), content)

    rules = rules_of(b"")
    rules.put("b", {"n": 1})
    rules.put("a", {"n": 2})
    rules.remove("c")
    assert rules_of(rules.content()).items() == [("a", {"n": 2}), ("b", {"n": 1})]
    seen = OperatorListState(FLOAT64, b"")
    seen.add_all([1.5, 2.5])
    assert OperatorListState(FLOAT64, seen.content()).get() == [1.5, 2.5]


def test_aggregating_and_reducing():
    class Mean(hf.AggregateFunction):
        def create_accumulator(self):
            return [0, 0]

        def add(self, value, accumulator):
            return [accumulator[0] + value, accumulator[1] + 1]

        def get_result(self, accumulator):
            return accumulator[0] / accumulator[1]

    mean, hand, _, _ = opened(hf.AggregatingStateDescriptor("mean", list, aggregate=Mean()))
    hand("k")
    assert mean.get() is None
    for value in (1, 2, 6):
        mean.add(value)
    assert mean.get() == 3
    greatest, hand, _, _ = opened(hf.ReducingStateDescriptor("max", int, reduce=max))
    hand("k")
    for value in (1, 6, 2):
        greatest.add(value)
    assert greatest.get() == 6

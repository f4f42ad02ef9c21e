"""Functions do not share values: each sees a value as it was when the one before put it out."""

import dataclasses
import enum
import json
import threading
from collections import defaultdict
from decimal import Decimal
from typing import NamedTuple

import pytest
from test_failures import tolerant
from test_task import Run

import holdfast as hf
from holdfast.engine.statecodec import copies
from holdfast.engine.statecodec.copies import copied
from holdfast.engine.transport.sinks import record_of
from holdfast.testing import StreamTest

PLACES = pytest.mark.parametrize("place", [lambda stream: stream, lambda stream: stream.key_by(lambda _: "k")], ids=["ahead", "keyed"])


def items(order, ctx=None):
    for item in order.pop("items"):
        order["item"] = item
        yield order


async def items_async(order):
    for made in items(order):
        yield made


def masked(order):
    order["card"]["number"] = "****"
    return order


@PLACES
@pytest.mark.parametrize("apply", [lambda s: s.flat_map(items), lambda s: s.process(items), lambda s: s.flat_map(items_async)])
def test_a_dict_that_is_yielded_again_arrives_as_it_was_each_time(place, apply):
    test = StreamTest(lambda orders: apply(place(orders)).map(lambda order: order["item"]))
    test.send({"items": ["x", "y", "z"]})
    assert test.output() == ["x", "y", "z"]


@PLACES
def test_the_next_function_does_not_change_what_a_generator_still_has(place):
    def twice(order):
        yield order
        yield order["card"]["number"]

    test = StreamTest(lambda orders: place(orders).flat_map(twice).map(lambda v: masked(v) if isinstance(v, dict) else v))
    test.send({"card": {"number": "1234"}})
    assert test.output() == [{"card": {"number": "****"}}, "1234"]


@PLACES
@pytest.mark.parametrize("order", [1, -1], ids=["first", "last"])
def test_a_branch_does_not_see_what_another_one_changes(place, order):
    def build(orders):
        both = place(orders).map(lambda order: order)
        return tuple(both.map(function) for function in (masked, lambda order: order["card"]["number"])[::order])[::order]

    test = StreamTest(build)
    test.send({"card": {"number": "1234"}})
    assert (test.output(), test.output(1)) == ([{"card": {"number": "****"}}], ["1234"])


@PLACES
def test_a_side_output_and_the_main_output_have_a_value_each(place):
    tag = hf.OutputTag("audit")

    def build(orders):
        both = place(orders).process(lambda order, ctx: [(tag, order), order])
        return both.get_side_output(tag).map(masked), both.map(lambda order: order["card"]["number"])

    test = StreamTest(build)
    test.send({"card": {"number": "1234"}})
    assert test.output(1) == ["1234"]


def test_a_function_may_fill_one_object_for_each_record():
    row = {}

    def fill(word):
        row["word"] = word
        return row

    assert Run(lambda stream, _: stream.map(fill).map(lambda row: row["word"]).print()).begin("a", "b").go() == (2, ["a", "b"])
    job = Run(lambda stream, _: stream.map(lambda row: row["word"]).print())
    job.task.deserialize = lambda records: [fill(record.text) for record in records]
    assert job.begin("a", "b").go() == (2, ["a", "b"])


def test_a_serializer_may_fill_one_record_for_each_value():
    record = hf.ProducerRecord("a")
    first = record_of(record)
    record.value = "b"
    assert first.value == "a"


def test_a_batch_that_is_tried_again_has_its_values_as_they_were():
    def total(batch, ctx):
        return [sum(100 // order.pop("n") for order in batch.values)]

    job = tolerant(lambda stream, _: stream.map(json.loads).key_by(lambda _: "k").process_batch(total).print())
    assert job.begin('{"n": 1}', '{"n": 0}', '{"n": 2}').go() == (3, ["100", "50"])


def test_object_reuse_passes_the_value_itself(monkeypatch):
    assert not hf.StreamExecutionEnvironment().get_config().is_object_reuse_enabled()
    assert hf.StreamExecutionEnvironment().get_config().enable_object_reuse().is_object_reuse_enabled()
    monkeypatch.setenv("HOLDFAST_PIPELINE_OBJECT_REUSE", "true")
    row, seen = {"n": 1}, []
    test = StreamTest(lambda values: values.map(lambda _: row).key_by(lambda _: "k").flat_map(lambda v: [v]).map(seen.append))
    test.send("a")
    assert seen[0] is row


def test_values_that_cannot_change_are_not_copied(monkeypatch):
    monkeypatch.setattr(copies, "_copy", None)
    job = Run(lambda stream, _: stream.map(int).flat_map(lambda n: [Decimal(n)]).key_by(str).map(float).map(str).print())
    assert job.begin("1").go() == (1, ["1.0"])


class Color(enum.Enum):
    RED = 1


class Line(NamedTuple):
    tags: list


@dataclasses.dataclass(frozen=True, slots=True)
class Slotted:
    tags: list


@dataclasses.dataclass
class Plain:
    tags: list
    color: Color = Color.RED


@pytest.mark.parametrize("make", [
    lambda tags: {"a": [{"b": tags}]}, lambda tags: (1, tags), Line, Slotted, Plain, lambda tags: defaultdict(list, a=tags),
])
def test_a_copy_is_equal_and_shares_no_part(make):
    tags = ["a"]
    copy = copied(make(tags))
    tags.append("b")
    assert copy == make(["a"]) and type(copy) is type(make([]))


def test_what_cannot_be_copied_is_passed_on():
    class Connection:
        def __del__(self):
            pass

    class End:
        pass

    parts = {"lock": threading.Lock(), "connection": Connection(), "marker": object(), "color": Color.RED, "class": Plain, "end": End()}
    assert all(copied(parts)[name] is part for name, part in parts.items())
    circle = []
    circle.append(circle)
    copy = copied(circle)
    assert copy is not circle and copy[0] is copy


@pytest.mark.parametrize("wrap", [lambda part: part, lambda part: {"part": part}, lambda part: (1, part)], ids=["flat", "dict", "tuple"])
def test_each_result_is_copied_before_the_next_one_is_computed(wrap):
    shared = {}

    def fill(n):
        shared["n"] = n
        return wrap(shared)

    assert list(copies.copied_each(map(fill, range(3)))) == [wrap({"n": n}) for n in range(3)]

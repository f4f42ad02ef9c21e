"""Random types, and random values of them and of others."""

import dataclasses
import math
import random
import string
import typing
import uuid
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal

import msgspec
import pytest
from keyedstate import opened
from test_types import Color, Level, Line, Point, Status, exactly

import holdfast as hf
from holdfast.engine.statecodec.typedjson import TypedJson
from holdfast.errors import StateError

LEAVES = {
    int: lambda d: d.randrange(-(2**70), 2**70), float: lambda d: d.choice([d.random() * 10 ** d.randrange(-300, 300), float(d.randrange(9)), math.nan]),
    str: lambda d: "".join(d.choices(string.printable + '$é\u2028"\\', k=d.randrange(5))), bool: lambda d: d.random() < 0.5,
    bytes: lambda d: d.randbytes(3), date: lambda d: date.fromordinal(d.randrange(1, 3_000_000)), Decimal: lambda d: Decimal(d.randrange(10**9)) / 100,
    datetime: lambda d: datetime(2026, 1, 31, 12, tzinfo=d.choice([None, timezone.utc, timezone(timedelta(hours=2))])) + timedelta(microseconds=d.randrange(10**12)),
    timedelta: lambda d: timedelta(microseconds=d.randrange(-(10**15), 10**15)), Color: lambda d: d.choice(list(Color)), type(None): lambda d: None,
    uuid.UUID: lambda d: uuid.UUID(int=d.randrange(2**128)), Point: lambda d: Point(d.randrange(9), d.random()), Line: lambda d: Line(str(d.random()), 7),
}
OWN = (Color, Point, Line)


def dataclass(name, fields):
    return dataclasses.make_dataclass(name, fields, frozen=True, slots=True)


def drawn(draw, depth, classes=True):
    """A type, and what makes values of it."""
    if depth == 0 or draw.random() < 0.2:
        return draw.choice([leaf for leaf in LEAVES.items() if classes or leaf[0] not in OWN])
    part, make = drawn(draw, depth - 1, classes)
    size = draw.randrange(4)
    kind = draw.choice(["list", "tuple", "pair", "dict", "optional", "set", *["union", "class", "class"] * classes])
    if kind == "dict" or kind == "set":
        key, make_key = draw.choice([leaf for leaf in LEAVES.items() if leaf[0] not in (float, Line) and (classes or leaf[0] not in OWN)])
        if kind == "set":
            return set[key], lambda d: {make_key(d) for _ in range(size)}
        return dict[key, part], lambda d: {make_key(d): make(d) for _ in range(size)}
    if kind == "pair":
        return tuple[part, int], lambda d: (make(d), 1)
    if kind == "optional":
        return part | None, lambda d: make(d) if d.random() < 0.7 else None
    if kind == "union":
        other, make_other = drawn(draw, depth - 1)
        return part | other, lambda d: d.choice([make, make_other])(d)
    if kind == "class":
        return drawn_class(draw, {"first": (part, make)} | {f"field{i}": drawn(draw, depth - 1) for i in range(size)})
    made = {"list": list, "tuple": tuple}[kind]
    return (list[part] if kind == "list" else tuple[part, ...]), lambda d: made(make(d) for _ in range(size))


def drawn_class(draw, fields):
    """A class with these fields, which have a type and what makes values of it."""
    define = draw.choice([dataclass, dataclasses.make_dataclass, typing.NamedTuple, typing.TypedDict, msgspec.defstruct])
    types = [(name, type_) for name, (type_, _) in fields.items()]
    class_ = define(f"Class{draw.randrange(10**9)}", dict(types) if define is typing.TypedDict else types)
    return class_, lambda d: class_(**{name: make(d) for name, (_, make) in fields.items()})


@pytest.mark.parametrize("seed", range(100))
def test_any_value_comes_back(seed):
    draw = random.Random(seed)
    for declared in (True, False):
        type_, make = drawn(draw, 3, declared)
        state, hand, _, _ = opened(hf.ListStateDescriptor("s", list[type_] if declared else None))
        hand("k")
        values = [[make(draw)] for _ in range(5)]
        state.update(values)
        assert exactly(state.get(), values), type_
        if declared:  # what msgspec reads, and what is read where annotations do not fit
            json = TypedJson("s", list[type_], {})
            texts = [text for text in map(json.keep, values) if text[:1] != b" "]
            assert exactly([json._decode_slowly(text) for text in texts], [json.give(text) for text in texts]), type_


@pytest.mark.parametrize("seed", range(100))
def test_any_class_may_gain_and_lose_fields(seed):
    draw = random.Random(seed)
    fields = [(f"field{i}", *drawn(draw, 2)) for i in range(draw.randrange(1, 5))]
    kept = [field for field in fields if draw.random() < 0.7]
    draw.shuffle(kept)
    before = dataclasses.make_dataclass("Changing", [field[:2] for field in fields])
    added = [("added", drawn(draw, 1)[0], dataclasses.field(default=None)), ("more", list, dataclasses.field(default_factory=list))]
    after = dataclasses.make_dataclass("Changing", [(name, draw.choice([type_, type_ | None])) for name, type_, _ in kept] + added)
    old, new = (hf.ValueStateDescriptor("s", type_).codec() for type_ in (before, after))
    for _ in range(4):
        value = before(**{name: make(draw) for name, _, make in fields})
        found = new.give(old.hold(value))
        assert found.added is None and found.more == []
        assert all(exactly(getattr(found, name), getattr(value, name)) for name, _, _ in kept), before


class Thing:
    pass


MISTAKES = [Level.LOW, Status.OPEN, Color.RED, Thing(), object, {1: Thing()}, lambda: 0, range(3), "\ud800", 2**64, [()], {"$tuple": [1]}, b"", {}, ()]


@pytest.mark.parametrize("seed", range(100))
def test_value_of_another_type_is_refused_or_comes_back_equal(seed):
    draw = random.Random(seed)
    type_, _ = drawn(draw, 2)
    codec = hf.ValueStateDescriptor("s", type_).codec()
    for value in [drawn(draw, 2)[1](draw) for _ in range(10)] + MISTAKES:
        try:
            held = codec.hold(value)
        except StateError as error:
            assert str(error).startswith("state 's' ")
            continue
        found = codec.give(codec.decode(codec.encode(held)))
        assert found == value or repr(found) == repr(value) or type_ in (float, bool) and found == type_(value), type_

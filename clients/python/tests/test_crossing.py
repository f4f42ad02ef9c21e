"""What goes to other subtasks comes back equal and of the same type."""

import collections
import dataclasses
import decimal
import enum
import threading
from datetime import datetime, timezone

import pytest

import holdfast as hf
from holdfast._proto.error_pb2 import ERROR_REASON_STATE_INCOMPATIBLE
from holdfast.engine.edgecodec import crossing
from holdfast.engine.edgecodec.crossing import Pickled, Typed
from holdfast.errors import Failure


@dataclasses.dataclass
class Line:
    sku: str
    counts: list[int] = dataclasses.field(default_factory=list)


@dataclasses.dataclass(frozen=True)
class Frozen:
    line: Line
    at: datetime


@dataclasses.dataclass
class Slots:
    __slots__ = ("a",)
    a: int


class Half(Slots):
    """One field is in a slot, and the other is not."""

    def __init__(self, a, b):
        super().__init__(a)
        self.b = b

    def __eq__(self, other):
        return (self.a, self.b) == (other.a, other.b)


class Hooked:
    """Says itself what of it is kept."""

    def __init__(self, n):
        self.n, self.lock = n, threading.Lock()

    def __repr__(self):
        return f"Hooked({self.n})"

    def __getstate__(self):
        return {"n": self.n}

    def __setstate__(self, state):
        self.__init__(**state)

    def __eq__(self, other):
        return self.n == other.n


class Words(list):
    pass


class Colour(enum.Enum):
    RED = 1


Pair = collections.namedtuple("Pair", "a b")
LINE = Line("a", [1, 2])
VALUES = [
    "", "a", "é", "\x80", "\ud800", b"", b"\x80\x05", None, True, 1, 1.0, -(1 << 80), (1, "a"), [], {1: {2, 3}}, Pair(1, 2), LINE,
    Frozen(LINE, datetime(2026, 1, 1, tzinfo=timezone.utc)), Slots(1), Half(1, 2), Hooked(3), Words("ab"), Colour.RED,
    decimal.Decimal("1.10"), Line, collections.Counter("aab"), ValueError.__name__,
]


def there(codec, values):
    """As it goes through a node: the column is cut, and cells come in another batch."""
    lengths, data = codec.pack(codec.hold_all(values))
    return codec.give_all(codec.unpack(lengths, data))


def same(made, values):
    assert made == values
    assert list(map(type, made)) == list(map(type, values))


@pytest.mark.parametrize("value", VALUES, ids=repr)
def test_value_comes_back(value):
    codec = Pickled("make")
    same(there(codec, [value]), [value])
    same(there(codec, [value, value]), [value, value])
    same([codec.give(codec.hold(value))], [value])


def test_values_of_all_types_come_back_together():
    same(there(Pickled("make"), VALUES), VALUES)


def test_what_is_held_does_not_change_with_the_value():
    line = Line("a")
    held = Pickled("make").hold(line)
    line.counts.append(1)
    assert Pickled("make").give(held) == Line("a")


@pytest.mark.parametrize("value, name", [(lambda: 1, "function"), (threading.Lock(), "lock"), (Line("a", threading.Lock()), "Line")])
def test_what_pickle_does_not_take_is_refused(value, name):
    with pytest.raises(TypeError, match=f"'make' goes to other subtasks, but a {name} cannot be pickled(, because of its field .counts)?: "):
        Pickled("make").hold(value)


@pytest.mark.parametrize("type_, values", [(int, [1, -2]), (str, ["a", "é"]), (Line, [LINE]), (dict[int, Line], [{1: LINE}])])
def test_values_of_a_declared_type(type_, values):
    same(there(Typed("make", type_), values), values)


def test_value_of_another_type_is_refused():
    with pytest.raises(hf.StateError, match="the output of operator 'make' has the type int, and cannot keep 'a'"):
        Typed("make", int).hold("a")


@pytest.mark.parametrize("value", [Line("a"), [Line("a")]])
def test_class_that_a_new_version_has_renamed_suspends_the_job(value, monkeypatch):
    codec = Pickled("parse")
    held = codec.hold_all([value])
    monkeypatch.setattr(crossing, "_classes", {})
    monkeypatch.delitem(globals(), "Line")
    with pytest.raises(Failure, match=r"'parse'.*Line.*OldName = NewName") as raised:
        codec.give_all(held)
    assert raised.value.reason == ERROR_REASON_STATE_INCOMPATIBLE

"""Keys of streams and of maps: equal ones are one key in every process, and come back as they were."""

import dataclasses
import uuid
from datetime import date, time, timezone
from decimal import Decimal
from fractions import Fraction

import pytest
from keyedstate import opened
from test_types import BERLIN, NOW, Access, Color, Odd, Point, Thing, exactly, restarted

import holdfast as hf
from holdfast.errors import JobProgramError, StateError

KEYS = [date(2026, 1, 31), NOW, time(1), Decimal("1.5"), uuid.UUID(int=7), Color.RED, Odd.PAIR, Access.READ | Access.WRITE, (1, "a"), (date(2026, 1, 31), (b"a",)), Point(1), Fraction(1, 3), frozenset("ab")]


@pytest.mark.parametrize("key", [7, "a", b"a", 1.5, True, *KEYS], ids=lambda key: type(key).__name__)
def test_key_comes_back(key):
    state = restarted(hf.MapStateDescriptor("s", int, key_type=type(key)), lambda state: state.put(key, 1))
    assert exactly(state.keys(), [key]) and key in state
    state.remove(key)
    assert state.is_empty()
    keys = hf.engine.statecodec.keys.Keys()
    held = keys.column([key, key])
    assert held[0] == held[1] and exactly(keys.given(held), [key, key])
    assert keys.codec.pack(held)


@pytest.mark.parametrize("was, now, found", [
    ("a", b"a", True), ("2026-01-31", date(2026, 1, 31), True), (uuid.UUID(int=7), str(uuid.UUID(int=7)), True), ((1, "a"), Point(1), True),
    ("7", 7, False), (1, True, False), (1, 1.0, False), ("a", ("a", 1), False),
])
def test_keys_have_the_type_that_the_state_has(was, now, found):
    keys = hf.engine.statecodec.keys.Keys()
    (before,) = keys.column([was])
    again = hf.engine.statecodec.keys.Keys(keys.stored)
    if found:
        held = again.column([now])
        assert keys.codec.pack([before]) == again.codec.pack(held) or isinstance(was, tuple)
    else:
        for _ in range(2):  # the record comes again
            with pytest.raises(TypeError, match=f"a key is {type(now).__name__}, but the stored keys are .*, so its state would not be found"):
                again.column([now])
        assert again.column([was]) == [before]


@pytest.mark.parametrize("key", [b"a", "a", date(2026, 1, 31)])
def test_keys_that_were_declared_as_bytes_count_as_texts(key):
    """A node names the declared type if no checkpoint has one, as for a savepoint that a program wrote."""
    declared, undeclared = hf.engine.statecodec.keys.Keys("bytes"), hf.engine.statecodec.keys.Keys("bytes")
    declared.declare(type(key))
    for keys in (declared, undeclared):
        assert keys.given(keys.column([key])) == [key]
    with pytest.raises(TypeError, match="a key is int, but the stored keys are"):
        hf.engine.statecodec.keys.Keys("bytes").declare(int)


@dataclasses.dataclass(frozen=True)
class Place:
    price: Decimal
    tags: frozenset = frozenset()


UTC = NOW.replace(tzinfo=timezone.utc)


@pytest.mark.parametrize("one, other", [
    (Decimal("1.50"), Decimal("1.5")), (Decimal("-0"), Decimal(0)), (UTC, UTC.astimezone(BERLIN)), (frozenset([0, 8]), frozenset([8, 0])),
    (Place(Decimal("1.0"), frozenset([0, 8])), Place(Decimal(1), frozenset([8, 0]))), (0.0, -0.0),
])
def test_equal_keys_are_one(one, other):
    wraps = [lambda key: key] if isinstance(one, Place) else [lambda key: key, lambda key: (key, 1), lambda key: frozenset([key]), Point]
    for wrap in wraps:
        assert wrap(one) == wrap(other)
        assert len(set(hf.engine.statecodec.keys.Keys().column([wrap(one), wrap(other), wrap(one)]))) == 1


def test_both_zeros_are_one_key_of_a_map():
    keys = hf.engine.statecodec.keys.map_keys("a map", float)
    assert keys.encode(-0.0) == keys.encode(0.0) == bytes(8)


def test_similar_keys_are_two():
    digits = "1234567890" * 4
    for wrap in (lambda key: key, lambda key: (key, 1)):
        assert len(set(hf.engine.statecodec.keys.Keys().column([wrap(Decimal(digits + "1")), wrap(Decimal(digits + "2"))]))) == 2


def test_wrong_key_names_the_state_and_the_remedy():
    state, hand, _, _ = opened(hf.MapStateDescriptor("pages", int))
    hand("k")
    for use in (lambda: state.put(7, 1), lambda: state.get(7), lambda: state.remove(7)):
        with pytest.raises(StateError, match=r"state 'pages' has keys of the type str \(key_type=\), and cannot have 7 of the type int"):
            use()
    for type_ in (list, dict[str, int], Thing, None):
        with pytest.raises(JobProgramError, match="state 'pages'.*keys of a map are"):
            hf.MapStateDescriptor("pages", int, key_type=type_).proto()
    for key in ([1], None, Thing()):
        with pytest.raises(TypeError, match="a key must be str"):
            hf.engine.statecodec.keys.Keys().one(key)
    with pytest.raises(TypeError, match="a tuple with a Color cannot be a key: use something that identifies it"):
        hf.engine.statecodec.keys.Keys().one((1, Color.RED))

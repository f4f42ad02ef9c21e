"""Streams of changes through filters and into sinks."""

import pytest

import holdfast as hf
from holdfast.testing import StreamTest

KEY, OPEN, CLOSED = {"id": 1}, {"id": 1, "open": True}, {"id": 1, "open": False}
CHANGES = [
    hf.Change("c", KEY, after=CLOSED), hf.Change("u", KEY, after=OPEN), hf.Change("u", KEY, after=CLOSED),
    hf.Change("u", KEY, OPEN, OPEN), hf.Change("d", KEY), hf.Change("u", KEY | {"_table": "other"}, after=CLOSED),
]


def is_open(change):
    return change.after["open"]


async def is_open_later(change):
    return is_open(change)


class Remembering(hf.FilterFunction):
    def open(self, runtime_context):
        runtime_context.get_state(hf.ValueStateDescriptor("seen", bool))

    def filter(self, value):
        return False


def by_id(changes):
    return changes.key_by(lambda change: change.key["id"])


@pytest.mark.parametrize("build, want", [
    (lambda changes: changes.filter(is_open), "udud"),
    (lambda changes: changes.filter(is_open_later), "udud"),
    (lambda changes: by_id(changes).filter(is_open), "udud"),
    (lambda changes: changes.filter(lambda change: change.before != change.after), "cuudu"),
    (lambda changes: changes.as_events().filter(lambda change: change.op == "c"), "c"),
    (lambda changes: by_id(changes.as_events()).filter(lambda change: change.op == "c"), "c"),
    (lambda changes: by_id(changes).filter(Remembering()), ""),
])
def test_a_filter_keeps_the_matching_rows(build, want):
    test = StreamTest(build)
    test.send(*CHANGES)
    assert "".join(change.op for change in test.output()) == want


def test_an_update_needs_the_former_key_of_its_sink():
    sink = hf.PostgresSink("postgres://app@db.invalid/shop", "users", key="user_name")
    with pytest.raises(ValueError, match="no former value for the column user_name"):
        sink._cells(hf.Change("u", KEY, after={"id": 1, "user_name": "b"}))
    for op, key in ("c", KEY), ("u", None), ("u", {"userName": "b"}), ("u", {"renamed": "b"}):
        assert len(sink._cells(hf.Change(op, key, after={"id": 1, "user_name": "b"}))) == 1

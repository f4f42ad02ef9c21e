"""Lists and maps that a node keeps by entry: a program sees what it would see of small ones."""

import itertools
import random
import struct

import pytest
from keyedstate import Keys, flushed

from holdfast import ListStateDescriptor, MapStateDescriptor
from holdfast.engine.state.workingcopy import DIVIDED, Table, WorkingCopy
from holdfast.engine.statecodec.codec import chunk
from holdfast.errors import StateError


class Node:
    """What a node has of the key "k", and how it answers for parts of it (docs/internals/protocol.md, 5.13)."""

    def __init__(self, descriptor):
        self.copy, self.stored, self.asked = WorkingCopy(1 << 20, False), {}, 0
        self.kind = descriptor.table_kind()
        self.table = Table(descriptor.name, 1, self.kind, Keys(), self.copy)
        self.kind.most = 40
        self.copy.tables.append(self.table)
        self.table.keys.one("")
        self.copy.read_part = self.read_part
        self.state = descriptor.open(self.table, self.copy)

    def read_part(self, _table, _entry, part, pages):
        self.asked += 1
        held = self.stored.get("k", {} if self.is_map else [])
        if not pages:
            return self.encode(part, held[part]) if part in held else None
        at = struct.unpack("<I", part)[0] if part else 0
        items = sorted(held.items()) if self.is_map else list(enumerate(held))
        after = struct.pack("<I", at + 3) if at + 3 < len(items) else b""
        return chunk(after) + b"".join(self.encode(*item) for item in items[at : at + 3])

    @property
    def is_map(self):
        return isinstance(self.kind.parts(b""), dict)

    def encode(self, key, cell):
        value = chunk(self.kind.codec.encode(cell[1]))
        return chunk(key) + value if self.is_map else value

    def take_in_hand(self):
        """The key comes with a new record, after it was forgotten."""
        self.table.entries.clear()
        self.table.load(["k"], [DIVIDED], 0, True)
        self.table.current = self.table.entries["k"]

    def flush(self):
        flushed(self.copy, self.stored, self.kind)
        self.table.acknowledged = self.table.generation - 1


@pytest.mark.parametrize("seed", range(10))
def test_a_map(seed):
    chance, node, model = random.Random(seed), Node(MapStateDescriptor("m", int, key_type=str)), {}
    for step in range(400):
        if step % 20 == 0:
            node.flush()
            node.take_in_hand()
        elif chance.random() < 0.1:
            node.flush()
        key = str(chance.randrange(30))
        match chance.randrange(12):
            case 0 | 1 | 2 | 3:
                node.state.put(key, step)
                model[key] = step
            case 4 | 5:
                node.state.remove(key)
                model.pop(key, None)
            case 6 if chance.random() < 0.2:
                node.state.clear()
                model.clear()
            case 7 if chance.random() < 0.2:
                assert dict(node.state.items()) == model
            case _:
                assert node.state.get(key) == model.get(key)
                assert node.state.contains(key) == (key in model)
    assert dict(node.state.items()) == model
    assert node.asked


@pytest.mark.parametrize("seed", range(10))
def test_a_list(seed):
    chance, node, model = random.Random(seed), Node(ListStateDescriptor("l", int)), []
    for step in range(300):
        if step % 20 == 0:
            node.flush()
            node.take_in_hand()
        elif chance.random() < 0.1:
            node.flush()
        match chance.randrange(12):
            case 0 if chance.random() < 0.2:
                node.state.clear()
                model.clear()
            case 1 if chance.random() < 0.3:
                node.state.update([step, 1])
                model[:] = [step, 1]
            case 2:
                assert node.state.get() == model
            case _:
                node.state.add_all([step, step])
                model += [step, step]
    assert node.state.get() == model
    assert node.asked


def test_one_entry_is_read_once():
    node = Node(MapStateDescriptor("m", int, key_type=str))
    node.take_in_hand()
    node.state.put_all({str(n): n for n in range(100)})
    node.flush()
    node.take_in_hand()
    assert [node.state.get("7"), node.state.get("7"), node.state.get("none"), node.state.get("none")] == [7, 7, None, None]
    assert node.asked == 2


def hundred():
    node = Node(MapStateDescriptor("m", int, key_type=str))
    node.take_in_hand()
    node.state.put_all({f"{n:02}": n for n in range(100)})
    node.flush()
    node.take_in_hand()
    return node


def test_pages_are_read_when_their_turn_comes_and_not_kept():
    node = hundred()
    assert not node.state.is_empty()
    assert (list(itertools.islice(node.state.iterator(), 2)), node.asked) == ([("00", 0), ("01", 1)], 2)
    assert len(node.state.items()) == 100
    assert len(node.table.current.value) == 0


def test_iterator_has_the_map_as_it_was():
    node = hundred()
    node.state.put_all({"50": -1, "505": -2})
    node.state.remove("51")
    seen = []
    for key, value in node.state.iterator():
        node.state.remove("99")
        node.state.put(key + "x", 0)
        seen.append(value)
    assert seen == [*range(50), -1, -2, *range(52, 100)]


def test_iterator_ends_with_its_record():
    node = hundred()
    entries = node.state.iterator()
    node.take_in_hand()
    with pytest.raises(StateError, match="used after its record"):
        next(entries)

"""The entries of a map state with their keys in sorted order, for maps from which ranges are read."""

from __future__ import annotations

from bisect import bisect_left, bisect_right, insort
from collections.abc import Iterable, Mapping
from itertools import chain
from typing import Any

BLOCK = 1024  # keys; a longer block is split


class OrderedMap(dict[bytes, Any]):
    """A dict that keeps its keys sorted. Only setting, deleting, `pop`, `insert_run` and `cut` maintain the order, and state uses
    nothing else.

    The sorted keys are divided into blocks, so a change moves at most the keys of one block, however large the map is."""

    __slots__ = ("_blocks", "_bounds")

    def __init__(self, entries: Mapping[bytes, Any]) -> None:
        super().__init__(entries)
        self._blocks = [sorted(entries)]  # a block is empty only if it is the only one
        self._bounds: list[bytes] = []  # the keys of block i are below bound i, and those of later blocks are not
        if len(entries) > BLOCK:
            self._split(0)

    def _split(self, index: int) -> None:
        block, size = self._blocks[index], BLOCK // 2
        self._blocks[index : index + 1] = [block[start : start + size] for start in range(0, len(block), size)]
        self._bounds[index:index] = block[size::size]

    def _drop_if_empty(self, index: int) -> None:
        if self._bounds and not self._blocks[index]:
            del self._blocks[index], self._bounds[max(index - 1, 0)]

    def __setitem__(self, key: bytes, cell: Any) -> None:
        if key not in self:
            block = self._blocks[index := bisect_right(self._bounds, key)]
            insort(block, key)
            if len(block) > BLOCK:
                self._split(index)
        dict.__setitem__(self, key, cell)

    def __delitem__(self, key: bytes) -> None:
        dict.__delitem__(self, key)
        block = self._blocks[index := bisect_right(self._bounds, key)]
        del block[bisect_left(block, key)]
        if not block:
            self._drop_if_empty(index)

    def pop(self, key: bytes, default: Any = None) -> Any:
        if key in self:
            default = self[key]
            del self[key]
        return default

    def insert_run(self, keys: list[bytes], cells: Iterable[Any]) -> None:
        """Adds entries with ascending keys. The map must have no key in the range from the first new key to the last."""
        bounds = self._bounds
        block = self._blocks[index := bisect_right(bounds, keys[0])]
        at = bisect_left(block, keys[0])
        block[at:at] = keys
        if index < len(bounds) and bounds[index] <= keys[-1]:  # the bound is a key that has been removed
            bounds[index] = self._blocks[index + 1][0]
        if len(block) > BLOCK:
            self._split(index)
        self.update(zip(keys, cells))

    def between(self, first: bytes, end: bytes) -> list[bytes]:
        """Returns the keys in a range that includes its start and excludes its end."""
        blocks, bounds = self._blocks, self._bounds
        head = blocks[index := bisect_right(bounds, first)]
        if index == len(bounds) or end <= bounds[index]:
            return head[bisect_left(head, first) : bisect_left(head, end)]
        tail = blocks[last := bisect_left(bounds, end)]
        return list(chain(head[bisect_left(head, first) :], *blocks[index + 1 : last], tail[: bisect_left(tail, end)]))

    def cut(self, keys: list[bytes]) -> list[Any]:
        """Removes the keys that `between` has just returned, at least one, and returns their cells."""
        blocks, bounds = self._blocks, self._bounds
        index, last = bisect_right(bounds, keys[0]), bisect_right(bounds, keys[-1])
        head, tail = blocks[index], blocks[last]
        at = bisect_left(head, keys[0])
        del head[at : at + len(keys)]
        if last > index:
            del tail[: bisect_right(tail, keys[-1])], blocks[index + 1 : last], bounds[index : last - 1]
            self._drop_if_empty(index + 1)
        self._drop_if_empty(index)
        return list(map(super().pop, keys))

    def end_of_first_block(self) -> bytes | None:
        """Returns the upper bound of the first block, or None if the map has only one block. Between 1 and BLOCK keys are below
        that bound.
        """
        return self._bounds[0] if self._bounds else None

    def first(self, first: bytes) -> bytes | None:
        """Returns the first key at or after the given one."""
        block = self._blocks[index := bisect_right(self._bounds, first)]
        if (at := bisect_left(block, first)) < len(block):
            return block[at]
        return self._blocks[index + 1][0] if index < len(self._bounds) else None

    def last(self, first: bytes, end: bytes) -> bytes | None:
        """Returns the last key in a range that includes its start and excludes its end."""
        block = self._blocks[index := bisect_left(self._bounds, end)]
        if after := bisect_left(block, end):
            key = block[after - 1]
        elif index:
            key = self._blocks[index - 1][-1]
        else:
            return None
        return key if key >= first else None

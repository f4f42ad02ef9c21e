"""The entries of a map state with their keys in sorted order, for maps from which ranges are read."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Mapping
from typing import Any

LONG = 1024  # keys; in a shorter map, counting the moves is not worthwhile
MOVES_PER_SORT = 4096  # about how often a key can be moved in the time that it takes to sort it


class OrderedMap(dict[bytes, Any]):
    """A dict that keeps its keys sorted. Only setting, deleting, `pop` and `cut` maintain the order, and state uses nothing else.

    A change moves the later keys. Once sorting again would be cheaper, the order is dropped until the next range is read."""

    __slots__ = ("_order", "_moved")

    def __init__(self, entries: Mapping[bytes, Any]) -> None:
        super().__init__(entries)
        self._order: list[bytes] | None = sorted(entries)
        self._moved = 0  # keys moved since the last range was read

    def _sort(self) -> list[bytes]:
        self._order = sorted(self)
        return self._order

    def _note_moved(self, keys: int) -> None:
        self._moved += keys
        if self._moved > MOVES_PER_SORT * len(self):
            self._order = None

    def __setitem__(self, key: bytes, cell: Any) -> None:
        order = self._order
        if order is not None and key not in self:
            if not order or order[-1] < key:
                order.append(key)
            else:
                order.insert(at := bisect_left(order, key), key)
                if len(order) > LONG:
                    self._note_moved(len(order) - at)
        dict.__setitem__(self, key, cell)

    def __delitem__(self, key: bytes) -> None:
        dict.__delitem__(self, key)
        if (order := self._order) is not None:
            del order[at := bisect_left(order, key)]
            if len(order) > LONG:
                self._note_moved(len(order) - at)

    def pop(self, key: bytes, default: Any = None) -> Any:
        if key in self:
            default = self[key]
            del self[key]
        return default

    def between(self, first: bytes, end: bytes) -> list[bytes]:
        """Returns the keys in a range that includes its start and excludes its end."""
        order, self._moved = self._sort() if self._order is None else self._order, 0
        return order[bisect_left(order, first) : bisect_left(order, end)]

    def cut(self, first: bytes, end: bytes) -> None:
        """Removes the keys in a range that includes its start and excludes its end. Removing them one by one would move all later
        keys each time.
        """
        order = self._sort() if self._order is None else self._order
        part = slice(bisect_left(order, first), bisect_left(order, end))
        for key in order[part]:
            dict.__delitem__(self, key)
        del order[part]

    def first(self, first: bytes) -> bytes | None:
        """Returns the first key at or after the given one."""
        order, self._moved = self._sort() if self._order is None else self._order, 0
        at = bisect_left(order, first)
        return order[at] if at < len(order) else None

    def last(self, first: bytes, end: bytes) -> bytes | None:
        """Returns the last key in a range that includes its start and excludes its end."""
        order, self._moved = self._sort() if self._order is None else self._order, 0
        after = bisect_left(order, end)
        return order[after - 1] if after and order[after - 1] >= first else None

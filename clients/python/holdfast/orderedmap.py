"""The entries of a map state with their keys in order, for those of which ranges are read."""

from __future__ import annotations

from bisect import bisect_left, insort
from collections.abc import Mapping
from typing import Any


class OrderedMap(dict[bytes, Any]):
    """Only setting, deleting and `pop` of one key, and `cut`, keep the order: state does nothing else."""

    __slots__ = ("_order",)

    def __init__(self, entries: Mapping[bytes, Any]) -> None:
        super().__init__(entries)
        self._order = sorted(entries)

    def __setitem__(self, key: bytes, cell: Any) -> None:
        if key not in self:
            insort(self._order, key)
        dict.__setitem__(self, key, cell)

    def __delitem__(self, key: bytes) -> None:
        dict.__delitem__(self, key)
        del self._order[bisect_left(self._order, key)]

    def pop(self, key: bytes, default: Any = None) -> Any:
        if key in self:
            default = self[key]
            del self[key]
        return default

    def between(self, first: bytes, end: bytes) -> list[bytes]:
        """The keys from one on and before another."""
        return self._order[bisect_left(self._order, first) : bisect_left(self._order, end)]

    def cut(self, first: bytes, end: bytes) -> None:
        """Removes the keys from one on and before another. One by one, each would move all keys behind it."""
        part = slice(bisect_left(self._order, first), bisect_left(self._order, end))
        for key in self._order[part]:
            dict.__delitem__(self, key)
        del self._order[part]

    def first(self, first: bytes) -> bytes | None:
        """The first key from one on."""
        at = bisect_left(self._order, first)
        return self._order[at] if at < len(self._order) else None

    def last(self, first: bytes, end: bytes) -> bytes | None:
        """The last key from one on and before another."""
        after = bisect_left(self._order, end)
        return self._order[after - 1] if after and self._order[after - 1] >= first else None

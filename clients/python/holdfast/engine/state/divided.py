"""Large lists and maps, which a node stores entry by entry. Their parts are read on demand (docs/internals/protocol.md, 5.13)."""

from __future__ import annotations

import heapq
import struct
from collections.abc import Callable, Iterator
from operator import itemgetter
from typing import Any, Protocol

from holdfast.engine.statecodec.codec import chunks

_LENGTH = struct.Struct("<I")


class Entry(Protocol):
    """The working copy's entry for a key."""

    generation: int
    change: Any


class Table(Protocol):
    """The working copy's table for a state."""

    generation: int
    kind: Any
    copy: Any


class Pages:
    """The part of one list or map that a node stores."""

    __slots__ = ("table", "entry", "ask")

    def __init__(self, table: Table, entry: Entry, ask: Callable[[bytes], bytes | None] | None = None) -> None:
        self.table, self.entry = table, entry
        self.ask = ask or (lambda after: table.copy.read_part(table, entry, after, True))

    def read(self) -> Iterator[bytes]:
        after = b""
        while True:
            page = self.ask(after) or bytes(4)
            start = 4 + _LENGTH.unpack_from(page)[0]
            after = page[4:start]
            yield page[start:]
            if not after:
                return

    def changed(self) -> Any:
        """Returns the changes since the newest flush, or None."""
        entry = self.entry
        return entry.change[1] if entry.generation == self.table.generation else None


class DividedList(list[Any]):
    """A list that has not been read yet. Added elements exist only in the pending change of the list's entry."""

    def __init__(self, pages: Pages) -> None:
        super().__init__()
        self.pages = pages

    def __bool__(self) -> bool:
        return True

    def append(self, cell: Any) -> None:
        pass

    def whole(self, now: int) -> list[Any]:
        """Reads the whole list, and returns it in the form of a small list."""
        kind, out = self.pages.table.kind, []
        for page in self.pages.read():
            out += kind.parts(page)
        return out + [(now, held) for held in self.pages.changed() or ()]


class DividedMap(dict[bytes, Any]):
    """The entries of a map that were read or changed, and which of them are absent."""

    def __init__(self, pages: Pages) -> None:
        super().__init__()
        self.pages = pages
        self.absent: set[bytes] = set()

    def __bool__(self) -> bool:
        return True

    def get(self, key: bytes, default: Any = None) -> Any:
        cell = super().get(key)
        if cell is None and key not in self.absent:
            cell = self._learn(key)
        return default if cell is None else cell

    def __contains__(self, key: object) -> bool:
        return key not in self.absent

    def __setitem__(self, key: bytes, cell: Any) -> None:
        self.absent.discard(key)
        super().__setitem__(key, cell)

    def __delitem__(self, key: bytes) -> None:
        super().pop(key, None)
        self.absent.add(key)

    def pop(self, key: bytes, default: Any = None) -> Any:
        """Forgets the cached entry for a key."""
        self.absent.discard(key)
        return super().pop(key, default)

    def _learn(self, key: bytes) -> Any:
        table = self.pages.table
        value = table.copy.read_part(table, self.pages.entry, key, False)
        if value is None:
            self.absent.add(key)
            return None
        ((at, _, held),) = chunks(value, table.kind.timed, 2)
        cell = at, table.kind.codec.decode(held)
        super().__setitem__(key, cell)
        return cell

    def cells(self) -> Iterator[tuple[bytes, Any]]:
        """Iterates over the current entries in key order. Each page is fetched when it is reached, and is not cached."""
        own, hidden, kind = sorted(self.items(), key=itemgetter(0)), self.absent | self.keys(), self.pages.table.kind
        stored = (cell for page in self.pages.read() for cell in kind.parts(page).items() if cell[0] not in hidden)
        return heapq.merge(own, stored, key=itemgetter(0))

    def unchanged(self, key: bytes, cell: Any) -> bool:
        """Reports whether an entry that `cells` has returned still exists."""
        return key not in self.absent and super().get(key, cell) == cell

    def whole(self) -> dict[bytes, Any]:
        """Reads the whole map, and returns it in the form of a small map."""
        out: dict[bytes, Any] = {}
        for page in self.pages.read():
            out.update(self.pages.table.kind.parts(page))
        for key in self.absent:
            out.pop(key, None)
        return out | dict(self.items())

"""Loads a whole state for an operator that learns its keys one by one, and would pay a round trip for each
(docs/internals/protocol.md, 5.16)."""

from __future__ import annotations

from typing import Any

from holdfast._proto import operator_pb2 as pb
from holdfast.engine.statecodec.codec import split
from holdfast.engine.statecodec.keys import NULL

from .workingcopy import ENTRY_BYTES, Request, Table

MISSES_PER_PAGE = 32  # so many single misses cost about as much as a page


class Listing(Request):
    """The progress of a table through the node's keys, and the Get for the next page."""

    def __init__(self, table: Table, group: int | None) -> None:
        """A node that cannot list keys takes the request for one without keys, and checks its key group."""
        super().__init__()
        self.sections.append(pb.KeySection(state_id=table.state_id, key_group=group, list_from=b""))
        self._table, self._misses, self._abandoned = table, 0, False
        self._page: pb.ListedKeys | None = None

    def note_miss(self) -> bool:
        """Counts a key that was fetched alone, and reports whether the next page is due."""
        self._misses += 1
        self.done = False
        return self._misses % MISSES_PER_PAGE == 0 and not (self._abandoned or self._table.copy.has_evicted)

    def fill(self, answer: pb.Values) -> None:
        for section in answer.sections:
            self._page = section.listed if section.HasField("listed") else None
        self.done = answer.last

    def take_page(self) -> tuple[list[Any], bool]:
        """Returns the keys of the page that the table lacks, and whether the table is complete with them."""
        page, table = self._page, self._table
        fits = page is not None and table.copy.has_room(len(page.keys) + page.value_bytes + ENTRY_BYTES * len(page.lengths))
        if page is None or not fits or (keys := self._decode(page)) is None:
            self._abandoned = True
            return [], False
        self.sections[0].list_from = page.next
        if table.copy.co_partitioned:
            keys = list(zip(page.key_groups, keys))
        return [key for key in keys if key not in table.entries], not page.next

    def _decode(self, page: pb.ListedKeys) -> list[Any] | None:
        """Returns the keys in their held form, or None if they are not of the type that the operator has seen."""
        keys = self._table.keys
        try:
            held = [NULL if key == NULL else keys.codec.decode(key) for key in split(page.lengths, page.keys)]
            return held if keys.known_type is not None and keys.pack(held)[1] == page.keys else None
        except Exception:
            return None

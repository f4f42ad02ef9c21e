"""Puts the records of several partitions roughly into the order of their timestamps, while a source is behind.

librdkafka delivers a megabyte from each partition in turn. Without reordering, a join would keep tens of thousands of records in
state only because the matching records are in the next partition."""

from __future__ import annotations

import heapq
from collections import deque
from typing import Any, NamedTuple

from .positions import Split

PIECE = 128  # how many records of a partition stay together
MOST_RECORDS, MOST_BYTES = 1 << 16, 16 << 20  # that are held back
LONGEST_WAIT = 4 * MOST_RECORDS  # a piece goes next once this many records have overtaken it


class Piece(NamedTuple):
    """Consecutive records of one partition."""

    timestamp: int  # of the first one
    since: int  # how many records had been handed on when these arrived
    size: int  # bytes, estimated from the first record
    records: list[Any]


class Backlog:
    """The records that were read but not handed on yet. The records of each partition keep their order."""

    def __init__(self) -> None:
        self._pieces: dict[Split, deque[Piece]] = {}
        self._records = self._bytes = self._left = 0

    def __len__(self) -> int:
        return self._records

    def full(self) -> bool:
        return self._records >= MOST_RECORDS or self._bytes >= MOST_BYTES

    def add(self, records: list[Any], run_ends: list[int]) -> None:
        """Adds records in the order in which they were read. The caller also passes the end index of each run of records from the
        same split.
        """
        for start, end in zip([0, *run_ends], run_ends):
            pieces = self._pieces.setdefault((records[start].topic(), records[start].partition()), deque())
            for i in range(start, end, PIECE):
                part = records[i : min(i + PIECE, end)]
                pieces.append(Piece(part[0].timestamp()[1], self._left, len(part[0].value() or b"") * len(part), part))
                self._bytes += pieces[-1].size
        self._records += len(records)

    def take(self, most: int) -> tuple[list[Any], list[int]]:
        """Returns the earliest records and the end indexes of their runs. The result has as many whole pieces as fit, but at
        least one.
        """
        heads = [self._rank(split) for split in self._pieces]
        heapq.heapify(heads)
        records: list[Any] = []
        ends: list[int] = []
        previous = None
        while heads:
            pieces = self._pieces[split := heads[0][-1]]
            if records and len(records) + len(pieces[0].records) > most:
                break
            piece = pieces.popleft()
            records += piece.records
            if split == previous:
                ends.pop()
            ends.append(len(records))
            previous = split
            self._bytes -= piece.size
            if pieces:
                heapq.heapreplace(heads, self._rank(split))
            else:
                heapq.heappop(heads)
                del self._pieces[split]
        self._records, self._left = self._records - len(records), self._left + len(records)
        return records, ends

    def _rank(self, split: Split) -> tuple[bool, int, Split]:
        """Returns the rank of a partition. The partition with the lowest rank goes next."""
        piece = self._pieces[split][0]
        return self._left - piece.since < LONGEST_WAIT, piece.timestamp, split

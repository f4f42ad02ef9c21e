"""Puts the records of several partitions roughly into the order of their timestamps, while a source is behind.

librdkafka delivers a megabyte of one partition after the other. In that order a join keeps tens of thousands of records in state
only because their partners are in the next partition."""

from __future__ import annotations

import heapq
from collections import deque
from itertools import groupby
from typing import Any, NamedTuple

from .positions import Split

PIECE = 128  # records of a partition that stay together
MOST_RECORDS, MOST_BYTES = 1 << 16, 16 << 20  # that are held back
LONGEST_WAIT = 4 * MOST_RECORDS  # records that may overtake a piece, whatever its timestamp


class Piece(NamedTuple):
    """Records that follow each other in a partition."""

    timestamp: int  # of the first one
    since: int  # how many records had left when they came
    size: int  # bytes, judged by the first one
    records: list[Any]


class Backlog:
    """The records that were read and not handed on. Those of a partition keep their order."""

    def __init__(self) -> None:
        self._pieces: dict[Split, deque[Piece]] = {}
        self._records = self._bytes = self._left = 0

    def __len__(self) -> int:
        return self._records

    def full(self) -> bool:
        return self._records >= MOST_RECORDS or self._bytes >= MOST_BYTES

    def add(self, records: list[Any], one_topic: bool) -> None:
        """Takes records in the order in which they were read."""
        split_of = type(records[0]).partition if one_topic else lambda record: (record.topic(), record.partition())
        for _, group in groupby(records, split_of):
            run = list(group)
            pieces = self._pieces.setdefault((run[0].topic(), run[0].partition()), deque())
            for i in range(0, len(run), PIECE):
                part = run[i : i + PIECE]
                pieces.append(Piece(part[0].timestamp()[1], self._left, len(part[0].value() or b"") * len(part), part))
                self._bytes += pieces[-1].size
        self._records += len(records)

    def take(self, most: int) -> list[Any]:
        """Returns the earliest records: as many whole pieces as fit, and at least one."""
        heads = [self._rank(split) for split in self._pieces]
        heapq.heapify(heads)
        records: list[Any] = []
        while heads:
            pieces = self._pieces[split := heads[0][-1]]
            if records and len(records) + len(pieces[0].records) > most:
                break
            piece = pieces.popleft()
            records += piece.records
            self._bytes -= piece.size
            if pieces:
                heapq.heapreplace(heads, self._rank(split))
            else:
                heapq.heappop(heads)
                del self._pieces[split]
        self._records, self._left = self._records - len(records), self._left + len(records)
        return records

    def _rank(self, split: Split) -> tuple[bool, int, Split]:
        """The partition with the lowest rank is next."""
        piece = self._pieces[split][0]
        return self._left - piece.since < LONGEST_WAIT, piece.timestamp, split

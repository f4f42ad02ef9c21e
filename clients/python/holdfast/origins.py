"""Which records of a source the records of a batch are, or come from, and their times (docs/protocol.md, 14.8)."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from ._proto import operator_pb2 as pb

NOWHERE = 0
"""The number of the split of what comes from no single record."""

REVISED = 1
"""The same for what comes from a revised result of a window."""

UNTIMED = -(1 << 63)
"""The time of a record that the program has left out before it gave times."""


class Place(NamedTuple):
    """A record of a source."""

    source: str  # uid of its operator
    topic: str
    partition: int
    offset: int

    def proto(self, behind_edge: bool) -> pb.RecordPlace:
        uid = self.source if behind_edge else ""
        return pb.RecordPlace(topic=self.topic, partition=self.partition, offset=self.offset, operator_uid=uid)

    def __str__(self) -> str:
        return f"{self.topic}[{self.partition}] offset {self.offset}"


class Came(NamedTuple):
    """Where some records come from, and their times, as columns."""

    times: list[int]
    splits: list[int]  # numbers of Origins.splits
    offsets: list[int]


class Origins:
    """Those of the current batch. The columns are made when somebody asks for the first one."""

    def __init__(self, assign: pb.Assign) -> None:
        self._source, self._topics = assign.operator_uid, {split.topic for split in assign.splits}
        self.splits: list[tuple[str, str, int]] = [("", "", 0)] * 2  # operator, topic, partition
        self._numbers: dict[tuple[str, str, int], int] = {}
        self._records: list[Any] = []
        self._batch: pb.OutputBatch | None = None
        self._columns: Came | None = None
        self.has_revisions = False  # the batch in hand has
        self.first = 0  # where the records that are taken together begin in the batch

    def add(self, splits: Iterable[pb.Split]) -> None:
        """Notes splits that were found later."""
        self._topics |= {split.topic for split in splits}

    def read(self, records: list[Any]) -> None:
        """Begins a batch of a source."""
        self._records, self._batch, self._columns, self.first = records, None, None, 0
        self.has_revisions = False

    def enter(self, batch: pb.OutputBatch) -> None:
        """Begins a batch of another subtask."""
        self._batch, self._columns, self.first = batch, None, 0
        self.has_revisions = any(origin.revision for origin in batch.origins)

    def came(self, records: Sequence[int]) -> Came:
        """Those of the records with these indexes."""
        columns, first = self._made(), self.first
        if isinstance(records, range) and records.step == 1:
            start, stop = first + records.start, first + records.stop
            return Came(*(column[start:stop] for column in columns))
        return Came(*([column[first + record] for record in records] for column in columns))

    def time(self, record: int) -> int:
        """That of one record; 0 if it has none."""
        return self._made().times[self.first + record]

    def times(self, records: Sequence[int]) -> Sequence[int]:
        """Those of some records, as a column."""
        column, first = self._made().times, self.first
        if isinstance(records, range) and records.step == 1:
            return column[first + records.start : first + records.stop]
        return [column[first + record] for record in records]

    def times_for_windows(self, records: Sequence[int]) -> Sequence[int]:
        """The same, where a revision has the lowest time."""
        times = self.times(records)
        return [UNTIMED if self.is_revision(r) else at for r, at in zip(records, times)] if self.has_revisions else times

    def is_revision(self, record: int) -> bool:
        return self._made().splits[self.first + record] == REVISED

    def mark_revision(self, record: int) -> None:
        """Notes that a record of a source comes from a revised result of a window."""
        self._made().splits[self.first + record], self.has_revisions = REVISED, True

    def set_time(self, record: int, time: int) -> None:
        self._made().times[self.first + record] = time

    def set_times(self, records: Sequence[int], times: Sequence[int]) -> None:
        """Takes the times that the program gives to records of the batch. The others have none."""
        column, first = self._made().times, self.first
        if len(records) < len(column):
            column[:] = [UNTIMED] * len(column)
        for record, time in zip(records, times):
            column[first + record] = time

    def place(self, record: int) -> Place | None:
        """The record of a source that it is, or comes from; None if nobody knows."""
        columns, at = self._made(), self.first + record
        split = columns.splits[at]
        return None if split <= REVISED else Place(*self.splits[split], columns.offsets[at])

    def _made(self) -> Came:
        if self._columns is None:
            self._columns = self._of_source() if self._batch is None else self._of_edge(self._batch)
        return self._columns

    def _number(self, split: tuple[str, str, int]) -> int:
        if split not in self._numbers:
            self._numbers[split] = len(self.splits)
            self.splits.append(split)
        return self._numbers[split]

    def _of_source(self) -> Came:
        records = self._records
        if not records:
            return Came([], [], [])
        kind = type(records[0])
        times = [time if has_time else 0 for has_time, time in map(kind.timestamp, records)]
        partitions = list(map(kind.partition, records))
        if len(self._topics) > 1:
            topics = list(map(kind.topic, records))
            splits = [self._number((self._source, topic, partition)) for topic, partition in zip(topics, partitions)]
        else:
            topic = records[0].topic()
            numbers = {partition: self._number((self._source, topic, partition)) for partition in set(partitions)}
            splits = list(map(numbers.__getitem__, partitions))
        return Came(times, splits, list(map(kind.offset, records)))

    def _of_edge(self, batch: pb.OutputBatch) -> Came:
        count, times = len(batch.key_lengths), list(batch.timestamps_ms)
        if not batch.record_offsets:  # of a client that says nothing
            return Came(times, [NOWHERE] * count, [0] * count)
        numbers = [
            REVISED if of.revision else self._number((of.operator_uid, of.topic, of.partition)) if of.topic else NOWHERE
            for of in batch.origins
        ]
        starts = [of.offset for of in batch.origins]
        if not batch.record_origins:
            return Came(times, numbers[:1] * count, [starts[0] + offset for offset in batch.record_offsets])
        of = batch.record_origins
        return Came(times, [numbers[i] for i in of], [starts[i] + offset for i, offset in zip(of, batch.record_offsets)])

    def columns(self, splits: list[int], offsets: list[int]) -> dict[str, Any]:
        """What a batch for other subtasks says of records."""
        numbers = dict.fromkeys(splits)
        if list(numbers) == [NOWHERE]:
            return {}
        starts: dict[int, int] = dict(zip(reversed(splits), reversed(offsets)))  # that of the first record of each
        origins = [
            pb.Origin(operator_uid=uid, topic=topic, partition=partition, offset=starts[number], revision=number == REVISED)
            for number in numbers for uid, topic, partition in [self.splits[number]]
        ]
        if len(numbers) == 1:
            return {"origins": origins, "record_offsets": [offset - offsets[0] for offset in offsets]}
        at = {number: i for i, number in enumerate(numbers)}
        return {
            "origins": origins, "record_origins": list(map(at.__getitem__, splits)),
            "record_offsets": [offset - starts[number] for number, offset in zip(splits, offsets)],
        }

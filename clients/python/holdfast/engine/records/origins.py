"""The source records from which the records of a batch derive, and the timestamps (docs/internals/protocol.md, 14.8)."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from holdfast._proto import operator_pb2 as pb
from holdfast.engine.reading.positions import run_ends, runs

from .stamps import REVISION, Label, Stamp, Withdrawal

NOWHERE = 0
"""The split number of a value that does not derive from a single record."""

REVISED = 1
"""The split number of a value that derives from a revised result that cannot be withdrawn. A provisional value has its Label
instead.
"""

UNTIMED = -(1 << 63)
"""The timestamp of a record that the program filtered out before it assigned timestamps."""


class Place(NamedTuple):
    """Identifies a record of a source."""

    source: str  # uid of its operator
    topic: str
    partition: int
    offset: int

    def proto(self, behind_edge: bool) -> pb.RecordPlace:
        uid = self.source if behind_edge else ""
        return pb.RecordPlace(topic=self.topic, partition=self.partition, offset=self.offset, operator_uid=uid)

    def __str__(self) -> str:
        if "://" in self.topic:
            return f"{self.topic} {'row' if self.partition else 'line'} {self.offset}"
        return f"{self.topic}[{self.partition}] offset {self.offset}"


class Came(NamedTuple):
    """The origins and timestamps of some records, as columns."""

    times: list[int]
    splits: list[Any]  # indexes into Origins.splits, or labels
    offsets: list[int]


class Origins:
    """The origins of the current batch. Each column is built when it is first requested."""

    def __init__(self, assign: pb.Assign) -> None:
        self._source, self._topics = assign.operator_uid, {split.topic for split in assign.splits}
        self.splits: list[tuple[str, str, int]] = [("", "", 0)] * 2  # operator, topic, partition
        self._numbers: dict[tuple[str, str, int], int] = {}
        self._records: list[Any] = []
        self._ends: Sequence[int] = ()
        self._batch: pb.OutputBatch | None = None
        self._times: list[int] | None = None
        self._kafka_times: list[int] | None = None  # of a source
        self._assigned: list[int] | None = None  # the timestamps that the program has assigned instead
        self._piece = range(0)  # the records of a source that are being collected
        self._runs: list[tuple[int, int]] | None = None  # for a source, split numbers with the lengths of their runs
        self._splits: list[Any] | None = None
        self._offsets: list[int] | None = None
        self.has_labels = self.has_withdrawals = False  # the batch in hand has
        self.first = 0  # the index in the batch at which the current run begins

    def add(self, splits: Iterable[pb.Split]) -> None:
        """Notes splits that were found later."""
        self._topics |= {split.topic for split in splits}

    def read(self, records: list[Any], ends: Sequence[int] = ()) -> None:
        """Begins a batch from a source. The caller passes the end of each run of records from the same split, if the ends are
        known.
        """
        self._ends = ends
        self._records, self._batch, self.first, self._piece = records, None, 0, range(len(records))
        self._times = self._kafka_times = self._assigned = self._runs = self._splits = self._offsets = None
        self.has_labels = self.has_withdrawals = False

    def pieces(self, size: int) -> Iterator[range]:
        """Yields the indexes of a source's batch in pieces. Each piece uses Kafka's timestamps until `set_times` assigns
        different ones.
        """
        for start in range(0, len(self._records), size):
            self._piece, self._times = range(start, min(start + size, len(self._records))), self._kafka_times
            yield self._piece
        self._times = self._assigned or self._kafka_times

    def enter(self, batch: pb.OutputBatch) -> None:
        """Begins a batch from another subtask."""
        self._batch, self.first = batch, 0
        self._times = self._splits = self._offsets = None
        self.has_labels = any(origin.revision or origin.stamp for origin in batch.origins)
        self.has_withdrawals = self.has_labels and any(origin.withdrawal for origin in batch.origins)

    def came(self, records: Sequence[int]) -> Came:
        """Returns the origins of the records with these indexes."""
        columns = self._all_times(), self._all_splits(), self._all_offsets()
        return Came(*[self._part(column, records) for column in columns])

    def _part(self, column: list[int], records: Sequence[int]) -> list[int]:
        first = self.first
        if isinstance(records, range) and records.step == 1:
            return column[first + records.start : first + records.stop]
        return [column[first + record] for record in records] if first else [column[record] for record in records]

    def time(self, record: int) -> int:
        """Returns the timestamp of one record, or 0 if it has none."""
        return (self._times or self._all_times())[self.first + record]

    def times(self, records: Sequence[int]) -> list[int]:
        """Returns the timestamps of some records, as a column."""
        return self._part(self._all_times(), records)

    def written(self, records: Sequence[int]) -> list[int] | None:
        """Returns Kafka's timestamps of some records of a source, or None unless the program has assigned others."""
        if self._assigned is None or self._batch is not None:
            return None
        return self._part(self._all_kafka_times(), records)

    def split(self, record: int) -> Any:
        """Returns the number of a record's split, or the record's label."""
        return self._all_splits()[self.first + record]

    def offset(self, record: int) -> int:
        return self._records[record].offset() if self._batch is None else self._all_offsets()[self.first + record]

    def runs(self, start: int, stop: int) -> list[tuple[int, range]]:
        """Divides some records of a source into runs from the same split. Returns each run's split number and record indexes."""
        whole = stop - start == len(self._records) and not self.has_labels
        found = self._runs_of_source() if whole else runs(self._all_splits()[start:stop])
        return [(number, range(start, start := start + length)) for number, length in found]

    def last_records(self, start: int, stop: int) -> list[Any]:
        """Returns the last record of each split among the given source records. The result may also include earlier records."""
        if self._runs is None and not self._ends or self.has_labels:
            return self._records if stop - start == len(self._records) else self._records[start:stop]
        return [self._records[run[-1]] for _, run in self.runs(start, stop)]

    def times_for_windows(self, records: Sequence[int]) -> Sequence[int]:
        """Like `times`, but a record with a label gets the lowest possible time."""
        times = self.times(records)
        return [UNTIMED if self.label(r) else at for r, at in zip(records, times)] if self.has_labels else times

    def label(self, record: int) -> Label | None:
        """Returns the label of a record that derives from a provisional or revised result."""
        split = self._all_splits()[self.first + record] if self.has_labels else NOWHERE
        return split if type(split) is Label else REVISION if split == REVISED else None

    def withdrawal(self, record: int) -> Withdrawal | None:
        """Returns the withdrawal that a record represents, or None if the record is a value."""
        label = self.label(record)
        if label is None or label.stamp is None or not label.stamp.withdrawal:
            return None
        return Withdrawal(label.stamp, self.time(record))

    def mark_revision(self, record: int) -> None:
        """Notes that a record of a source comes from a revised result of a window."""
        self._all_splits()[self.first + record], self.has_labels = REVISED, True

    def set_time(self, record: int, time: int) -> None:
        self._all_times()[self.first + record] = time

    def set_times(self, records: Sequence[int], times: list[int]) -> None:
        """Sets the timestamps that the program assigns to records of a source. The other records have none."""
        if self._batch is not None:  # a source on the nodes; the nodes derive the watermark themselves
            column = self._all_times()
            for record, time in zip(records, times):
                column[self.first + record] = time
            return
        piece = self._piece
        self._times = self._assigned = column = self._assigned or [UNTIMED] * len(self._records)
        if len(records) == len(piece):
            column[piece.start : piece.stop] = times
            return
        column[piece.start : piece.stop] = [UNTIMED] * len(piece)
        for record, time in zip(records, times):
            column[record] = time

    def place(self, record: int) -> Place | None:
        """Returns the source record that a record is or derives from, or None if that is unknown."""
        split = self._all_splits()[self.first + record]
        if type(split) is Label or split <= REVISED:
            return None
        source, topic, partition = self.splits[split]
        return Place(source, topic, partition, self.offset(record))

    def _number(self, split: tuple[str, str, int]) -> int:
        if split not in self._numbers:
            self._numbers[split] = len(self.splits)
            self.splits.append(split)
        return self._numbers[split]

    def _of_records(self, method: str) -> Iterator[Any]:
        """Calls the given method on each source record."""
        return map(getattr(type(self._records[0]), method), self._records) if self._records else iter(())

    def _all_kafka_times(self) -> list[int]:
        if self._kafka_times is None:
            self._kafka_times = [time if has_time else 0 for has_time, time in self._of_records("timestamp")]
        return self._kafka_times

    def _all_times(self) -> list[int]:
        if self._times is None and self._batch is None:
            self._times = self._all_kafka_times()
        elif self._times is None:
            self._times = list(self._batch.timestamps_ms)  # type: ignore[union-attr]
        return self._times

    def _all_splits(self) -> list[Any]:
        if self._splits is None:
            self._splits = self._splits_of_source() if self._batch is None else self._splits_of_edge(self._batch)
        return self._splits

    def _all_offsets(self) -> list[int]:
        if self._offsets is None:
            self._offsets = list(self._of_records("offset")) if self._batch is None else _offsets_of_edge(self._batch)
        return self._offsets

    def _runs_of_source(self) -> list[tuple[int, int]]:
        if self._runs is None:
            self._runs, start = [], 0
            for end in self._ends or run_ends(self._records, len(self._topics) <= 1):
                first = self._records[start]
                self._runs.append((self._number((self._source, first.topic(), first.partition())), end - start))
                start = end
        return self._runs

    def _splits_of_source(self) -> list[int]:
        splits: list[int] = []
        for number, length in self._runs_of_source():
            splits += [number] * length
        return splits

    def _splits_of_edge(self, batch: pb.OutputBatch) -> list[Any]:
        if not batch.record_offsets:  # from a client that sends no origins
            return [NOWHERE] * len(batch.key_lengths)
        numbers = list(map(self._split_of, batch.origins))
        return [numbers[i] for i in batch.record_origins] or numbers[:1] * len(batch.key_lengths)

    def _split_of(self, origin: pb.Origin) -> int | Label:
        if origin.stamp:
            return Label(Stamp.decode(origin.stamp), origin.revision)
        if origin.revision:
            return REVISED
        return self._number((origin.operator_uid, origin.topic, origin.partition)) if origin.topic else NOWHERE

    def _origin_of(self, split: Any, offset: int) -> pb.Origin:
        if isinstance(split, Label) and split.stamp is not None:
            stamp = split.stamp
            return pb.Origin(stamp=stamp.encode(), revision=split.revision, withdrawal=stamp.withdrawal, offset=offset)
        uid, topic, partition = self.splits[split]
        return pb.Origin(operator_uid=uid, topic=topic, partition=partition, offset=offset, revision=split == REVISED)

    def columns(self, splits: list[Any], offsets: list[int], stamped: bool) -> dict[str, Any]:
        """Returns the origin columns of a batch for other subtasks. Stamps are omitted unless the edge is `stamped`."""
        numbers = dict.fromkeys(splits[:1] if splits.count(splits[0]) == len(splits) else splits)
        if not stamped and Label in map(type, numbers):
            splits = [split if type(split) is int else REVISED if split.revision else NOWHERE for split in splits]
            numbers = dict.fromkeys(splits)
        if list(numbers) == [NOWHERE]:
            return {}
        if len(numbers) == 1:
            first = offsets[0]
            return {"origins": [self._origin_of(splits[0], first)], "record_offsets": [offset - first for offset in offsets]}
        starts: dict[Any, int] = dict(zip(reversed(splits), reversed(offsets)))  # the offset of each split's first record
        origins = [self._origin_of(number, starts[number]) for number in numbers]
        at = {number: i for i, number in enumerate(numbers)}
        return {
            "origins": origins, "record_origins": list(map(at.__getitem__, splits)),
            "record_offsets": [offset - starts[number] for number, offset in zip(splits, offsets)],
        }


def _offsets_of_edge(batch: pb.OutputBatch) -> list[int]:
    if not batch.record_offsets:
        return [0] * len(batch.key_lengths)
    starts = [of.offset for of in batch.origins]
    if not batch.record_origins:
        return [starts[0] + offset for offset in batch.record_offsets]
    return [starts[i] + offset for i, offset in zip(batch.record_origins, batch.record_offsets)]

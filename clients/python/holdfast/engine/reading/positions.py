"""Where reading resumes."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Collection, Iterable
from itertools import accumulate, groupby
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast._proto import operator_pb2 as pb

Split = tuple[str, int]  # topic, partition
FEW = 64  # with fewer records, looking for runs is not worthwhile


def runs(column: list[Any]) -> list[tuple[Any, int]]:
    """Returns the values of a column, each with the length of its run. Most batches come from one partition."""
    if column and column[0] == column[-1] and column.count(column[0]) == len(column):
        return [(column[0], len(column))]
    return [(value, len(list(run))) for value, run in groupby(column)]


def run_ends(records: list[Any], one_topic: bool) -> list[int]:
    """Divides records into runs from one split, and returns the index after each run."""
    if not records:
        return []
    partitions = map(type(records[0]).partition, records)
    column = list(partitions if one_topic else zip(map(type(records[0]).topic, records), partitions))
    return list(accumulate(length for _, length in runs(column)))


def ends_within(ends: list[int], start: int, stop: int) -> list[int]:
    """Returns the run ends within a slice of records, given the run ends of all records."""
    return [end - start for end in ends[bisect_right(ends, start) : bisect_left(ends, stop)]] + [stop - start]


def has_one_topic(splits: Iterable[Split]) -> bool:
    return len({topic for topic, _ in splits}) == 1


def last_records(records: list[Any], splits: Collection[Split]) -> dict[Split, Any]:
    """Returns each split's last record among the given records."""
    if len(splits) == 1:
        return dict.fromkeys(splits, records[-1])
    if len(records) > FEW:
        records = [records[end - 1] for end in run_ends(records, has_one_topic(splits))]
    return {(record.topic(), record.partition()): record for record in records}


class Positions:
    """The next offsets after the current record, for each split of a subtask."""

    def __init__(self, splits: Iterable[pb.Split]) -> None:
        self.splits: dict[Split, pb.Split] = {}
        self._next: dict[Split, int] = {}
        self._last: dict[Split, Any] = {}  # the newest record of each split
        self._ends: dict[Split, int] = {}  # each split's end when it was last read completely
        self.add(splits)

    def add(self, splits: Iterable[pb.Split]) -> list[pb.Split]:
        """Adds the splits that are new, and returns them."""
        added = [split for split in splits if (split.topic, split.partition) not in self.splits]
        for split in added:
            self.splits[split.topic, split.partition] = split
            self._next[split.topic, split.partition] = split.start_offset
        return added

    def resolved(self) -> bool:
        return all(split.HasField("start_offset") for split in self.splits.values())

    def resolve(self, splits: Iterable[pb.Split]) -> None:
        """Sets the start offsets of splits, and the origins of those offsets."""
        for split in splits:
            name = split.topic, split.partition
            self.splits[name], self._next[name] = split, split.start_offset
            self._last.pop(name, None)

    def advance(self, records: list[Any]) -> None:
        """Notes records that were processed."""
        self._last |= last_records(records, self.splits)

    def reach(self, ends: dict[Split, int]) -> None:
        """Sets the positions after a whole batch, which may lie beyond its last records."""
        for split, offset in ends.items():
            self._next[split] = max(self._next[split], offset)
        self._ends |= ends

    def at_ends(self, recent: dict[Split, int]) -> dict[Split, bool]:
        """Reports for each split whether all its records are processed. `recent` holds the ends that are known to be current."""
        found = {}
        for name, split in self.splits.items():
            position = self._position(name)
            stopped = split.HasField("stop_offset") and position >= split.stop_offset
            found[name] = stopped or position == self._ends.get(name) and position >= recent.get(name, position + 1)
        return found

    def _position(self, name: Split) -> int:
        last, reached = self._last.get(name), self._next[name]
        return reached if last is None else max(last.offset() + 1, reached)

    def passed(self, ends: dict[Split, int]) -> bool:
        """Reports whether all records before these offsets are processed."""
        return all(self._position(name) >= end for name, end in ends.items())

    def were_at_ends(self, first: dict[Split, int]) -> bool:
        """Reports whether each split has been read to its end at least once, or to the end that `first` records for the split."""
        stopped = self.at_ends({})
        return all(
            name in self._ends or stopped[name] or name in first and self._position(name) >= first[name] for name in self.splits
        )

    def lag(self, high_watermarks: dict[Split, int]) -> int | None:
        """Returns how many offsets remain to the known ends of the splits, or None if no end is known. Any thread may call this
        method.
        """
        left = []
        for name, offset in list(self._next.items()):
            split, last, end = self.splits[name], self._last.get(name), high_watermarks.get(name)
            if end is not None:
                end = min(end, split.stop_offset) if split.HasField("stop_offset") else end
                left.append(max(end - (offset if last is None else max(offset, last.offset() + 1)), 0))
        return sum(left) if left else None

    def proto(self, high_watermarks: dict[Split, int]) -> list[job.Position]:
        positions = []
        for name, reached in self._next.items():
            split, last = self.splits[name], self._last.get(name)
            offset, epoch = split.start_offset, split.leader_epoch if split.HasField("leader_epoch") else None
            if last is not None:
                offset, epoch = last.offset() + 1, last.leader_epoch()
            if reached > offset:  # offsets after the last record may have a later epoch
                offset, epoch = reached, None
            positions.append(job.Position(
                topic=split.topic, partition=split.partition, next_offset=offset, leader_epoch=-1 if epoch is None else epoch,
                high_watermark=high_watermarks.get(name), topic_id=split.topic_id, cluster_id=split.cluster_id,
            ))
        return positions

"""Checks a position against the partition's log before reading resumes there (clients/go/kafka/DESIGN.md has a table)."""

from __future__ import annotations

from typing import NamedTuple

from holdfast._proto import error_pb2 as errors
from holdfast._proto import operator_pb2 as pb
from holdfast.errors import Failure


class Log(NamedTuple):
    """The current state of a partition. `end` is the high watermark, because a position after an open transaction is valid."""

    topic_id: bytes  # empty: unknown
    cluster_id: str
    there: bool = True  # the topic has the partition
    first: int = 0
    end: int = 0


class Gap(NamedTuple):
    """Missing records after a position."""

    kind: str
    first: int  # where reading can continue


def find(split: pb.Split, log: Log) -> Gap | None:
    """Compares the start of a split with the current log. A field is compared only if it is known on both sides."""
    offset = split.start_offset
    ids = bool(split.topic_id and log.topic_id)
    other_cluster = bool(split.cluster_id and log.cluster_id) and split.cluster_id != log.cluster_id
    if other_cluster and (not ids or split.topic_id != log.topic_id):
        return Gap("other_cluster", offset if log.first <= offset <= log.end else log.first)
    if ids and split.topic_id != log.topic_id:
        return Gap("recreated", log.first)
    if not log.there:
        return Gap("recreated", 0) if offset > 0 else None
    if offset > log.end:
        return Gap("truncated", log.end) if ids else Gap("recreated", log.first)
    return Gap("retention", log.first) if offset < log.first else None


WHY = {
    "retention": "is gone: the records before offset {first} were deleted",
    "truncated": (
        "is gone: the partition has lost records from offset {first} on that were already read, as "
        "after an unclean leader election"
    ),
    "recreated": "belongs to a deleted topic: the current topic was created later with the same name",
    "other_cluster": "belongs to another Kafka cluster",
}


def failure(split: pb.Split, gap: Gap, others: int = 0) -> Failure:
    """Returns the error that suspends the job until a user accepts the gap in a split. `others` is the number of other splits
    with a gap."""
    why = WHY[gap.kind].format(first=gap.first) + (f", and so for {others} more partitions" if others else "")
    return Failure(
        f"offset {split.start_offset} of {split.topic}[{split.partition}] {why}; "
        f"`holdfast resume --accept-gap` continues at offset {gap.first}",
        errors.ERROR_REASON_OFFSET_OUT_OF_RANGE,
        topic=split.topic, partition=split.partition, offset=split.start_offset, gap=gap.kind, first_offset=gap.first,
    )

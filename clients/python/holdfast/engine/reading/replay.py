"""Decides whether a job processes a record copy that `holdfast dead-letters replay` has written
(docs/internals/protocol.md, 8.8)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from confluent_kafka import Message

from holdfast._proto import job_pb2 as job

from .positions import Split

HEADER = "__holdfast.replay.of"


def without_repeats(records: list[Any], readings: Sequence[job.Reading], ends: dict[Split, int]) -> list[Any]:
    """Returns the records, leaving out replayed copies whose originals the job reads itself. Adds the positions after the omitted
    copies to `ends`.
    """
    if not records or type(records[0]) is not Message:
        return records
    if not any(header[0] == HEADER for headers in filter(None, map(Message.headers, records)) for header in headers):
        return records
    kept = []
    for record in records:
        if any(name == HEADER and repeats(readings, record.topic(), value or b"") for name, value in record.headers() or ()):
            split = record.topic(), record.partition()
            ends[split] = max(ends.get(split, 0), record.offset() + 1)
        else:
            kept.append(record)
    return kept


def repeats(readings: Sequence[job.Reading], topic: str, header: bytes) -> bool:
    """Reports whether a record is a replayed copy whose original the job reads itself, given the record's topic and the value of
    the record's HEADER.
    """
    try:
        origin, partition, offset, reading, to = header.decode().split()
        last = _last_reading(readings, origin, int(partition), int(offset)) if partition.isdigit() else None
    except ValueError:
        return False
    return to == topic and last is not None and last.id != reading


def _last_reading(readings: Sequence[job.Reading], topic: str, partition: int, offset: int) -> job.Reading | None:
    """Returns the newest reading that began at or before a record."""
    for reading in reversed(readings):
        for start in reading.starts:
            if start.topic == topic and (partition >= len(start.offsets) or 0 <= start.offsets[partition] <= offset):
                return reading
    return None

"""Checks that all records of a key come from one partition, as key_by_co_partitioned requires
(docs/internals/protocol.md, 4.9)."""

from __future__ import annotations

import zlib
from collections.abc import Iterable
from typing import Any

from holdfast._proto import error_pb2 as errors
from holdfast._proto import operator_pb2 as pb
from holdfast.errors import Failure

IMPOSSIBLE = 1e-6  # a probability below this counts as zero
SEARCHED = 8  # partitions searched for each new key; with more, only a sample of keys is searched


def murmur2(key: bytes) -> int:
    """The hash of Kafka's default partitioner (org.apache.kafka.common.utils.Utils)."""
    m, mask = 0x5BD1E995, 0xFFFFFFFF
    h, whole = 0x9747B28C ^ len(key), len(key) & ~3
    for at in range(0, whole, 4):
        k = int.from_bytes(key[at : at + 4], "little") * m & mask
        h = (h * m & mask) ^ ((k ^ k >> 24) * m & mask)
    if rest := key[whole:]:
        h = (h ^ int.from_bytes(rest, "little")) * m & mask
    h = (h ^ h >> 13) * m & mask
    return h ^ h >> 15


HASHES = {
    "murmur2, the default of Java's producer": lambda key, n: (murmur2(key) & 0x7FFFFFFF) % n,
    "CRC32, the default of librdkafka": lambda key, n: zlib.crc32(key) % n,
}


class Placement:
    """Checks the partitions of keys. It sees only keys that are new to the working copy, so other records cost nothing."""

    def __init__(self, assign: pb.Assign) -> None:
        self._count = assign.max_parallelism
        self._mine = sorted({split.partition for split in assign.splits})
        one_topic = len({split.topic for split in assign.splits}) == 1
        self._hashes = HASHES if one_topic else {}  # empty if the producers' partitioner is custom or unknown
        self._chance, self._seen = 1.0, set[bytes]()  # the chance that a custom partitioner matches these hashes so far
        self._only: dict[str, bytes] = {}  # a key whose partition only this hash explains

    def look(self, known: Any, new: Iterable[tuple[Any, tuple[int, Any]]]) -> None:
        """Checks records whose keys are new in their partitions. `known` holds the existing pairs of partition and key."""
        batch: dict[Any, int] = {}
        for record, (partition, key) in new:
            other = batch.setdefault(key, partition)
            if other == partition:
                other = self._elsewhere(known, partition, key)
            if other != partition:
                self._spread(record, f"records with the key {key!r} are in the partitions {other} and {partition}")
            if self._hashes and record.key():
                self._compare(record)

    def _elsewhere(self, known: Any, partition: int, key: Any) -> int:
        """Returns another partition that contains the key, or else the given partition."""
        every = len(self._mine) // SEARCHED
        if every > 1 and hash(key) % every:
            return partition
        return next((other for other in self._mine if other != partition and (other, key) in known), partition)

    def _compare(self, record: Any) -> None:
        """Compares the partition of a record with the partitions that the usual partitioners would choose."""
        key, certain = record.key(), self._chance < IMPOSSIBLE
        if key in self._seen:
            return
        if not certain:
            self._seen.add(key)
        fits = [name for name, place in self._hashes.items() if place(key, self._count) == record.partition()]
        if not fits and certain:
            where = f"the key {_shown(key)} is in partition {record.partition()}"
            self._spread(
                record, f"{where}, which does not match the hash that placed the earlier keys; either the topic has gained "
                "partitions, or one of its producers has another partitioner"
            )
        if not fits:
            self._hashes, self._seen = {}, set()
            return
        if len(fits) == 1:
            self._only.setdefault(fits[0], key)
        self._chance *= 1 - (1 - 1 / self._count) ** len(self._hashes)
        if self._chance < IMPOSSIBLE:
            self._seen = set()
            if len(self._only) > 1:
                places = ", and ".join(f"the key {_shown(key)} was placed by {name}" for name, key in self._only.items())
                self._spread(record, f"its producers have different partitioners: {places}")

    def _spread(self, record: Any, what: str) -> None:
        raise Failure(
            f"the topic {record.topic()} is not partitioned by the key: {what}. Records of one key "
            "would have separate state: use key_by, or give all producers the same partitioner; "
            "`holdfast resume --accept-gap` continues without this check",
            errors.ERROR_REASON_STATE_INCOMPATIBLE, partitioning="keys_spread",
        )


def _shown(key: bytes) -> str:
    return repr(key.decode(errors="replace"))


def placement(assign: pb.Assign) -> Placement | None:
    """Returns a Placement, or None if there is nothing to check."""
    looks = assign.co_partitioned and not assign.partitioning_accepted and assign.max_parallelism > 1
    return Placement(assign) if looks else None

"""A co-partitioned job notices that its topic is not partitioned by the key (docs/internals/protocol.md, 4.9)."""

import zlib

import pytest

from holdfast._proto import operator_pb2 as pb
from holdfast.engine.chain import placement
from holdfast.errors import Failure


class Record:
    def __init__(self, key, partition):
        self._key, self._partition = key.encode(), partition

    def topic(self):
        return "t"

    def key(self):
        return self._key

    def partition(self):
        return self._partition


def java(key, n):
    return (placement.murmur2(key.encode()) & 0x7FFFFFFF) % n


def librdkafka(key, n):
    return zlib.crc32(key.encode()) % n


def own(key, n):
    return (len(key) + ord(key[-1])) % n


class Placed:
    """Gives records to a subtask that reads the partitions below `mine`."""

    def __init__(self, partitions, mine, topics=("t",), **assign):
        splits = [pb.Split(topic=topic, partition=n) for topic in topics for n in range(mine)]
        self.looks = placement.placement(pb.Assign(co_partitioned=True, max_parallelism=partitions, splits=splits, **assign))
        self.mine, self.known = mine, set()

    def some(self, prefix, keys, by, partitions):
        for i in range(keys):
            self.record(f"{prefix}{i}", by(f"{prefix}{i}", partitions))

    def record(self, key, partition):
        if partition < self.mine and (partition, key) not in self.known:
            self.looks.look(self.known, [(Record(key, partition), (partition, key))])
            self.known.add((partition, key))


def test_hash_is_that_of_java():
    assert [java(f"k{n}", 2) for n in range(12)] == [1, 1, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0]
    assert [placement.murmur2(b"abcdefgh"[:n]) for n in (0, 3, 4, 7)] == [275646681, 479470107, 2971317748, 3948500121]


@pytest.mark.parametrize("by", [java, librdkafka, own])
@pytest.mark.parametrize("partitions", [2, 3, 12, 100])
def test_one_partitioner_is_fine(by, partitions):
    Placed(partitions, partitions // 2 + 1).some("k", 3000, by, partitions)


def test_key_in_two_partitions():
    placed = Placed(2, 2)
    placed.record("k3", 1)
    with pytest.raises(Failure, match="records with the key 'k3' are in the partitions 1 and 0") as error:
        placed.record("k3", 0)
    assert (error.value.metadata, error.value.reason) == ({"partitioning": "keys_spread"}, placement.errors.ERROR_REASON_STATE_INCOMPATIBLE)


def test_key_in_two_partitions_of_one_batch():
    new = [(Record("k3", n), (n, "k3")) for n in (0, 1)]
    with pytest.raises(Failure, match="'k3' are in the partitions 0 and 1"):
        Placed(2, 2).looks.look(set(), new)


def test_two_partitioners_in_a_subtask_with_half_of_the_partitions():
    placed = Placed(4, 2)
    placed.some("k", 40, java, 4)
    with pytest.raises(Failure, match="its producers have different partitioners: the key 'k.*' was placed by murmur2"):
        placed.some("x", 40, librdkafka, 4)


def test_more_partitions():
    placed = Placed(3, 3)
    placed.some("k", 100, java, 3)
    with pytest.raises(Failure, match="the topic has gained partitions"):
        placed.some("x", 100, java, 4)


def test_many_partitions_are_searched_for_some_keys():
    placed = Placed(200, 200, topics=("t", "u"))  # whose hashes say nothing
    placed.some("k", 2000, java, 200)
    with pytest.raises(Failure):
        placed.some("k", 2000, librdkafka, 200)


def test_nobody_looks_where_a_person_has_accepted_it():
    assert Placed(4, 4, partitioning_accepted=True).looks is None

"""A source that is behind hands on its partitions by their timestamps, each in its own order and before its end."""

import random
from types import SimpleNamespace
from typing import NamedTuple

import pytest

from holdfast._proto import operator_pb2 as pb
from holdfast.engine.reading import backlog
from holdfast.engine.reading.poller import Batch, Poller

FULL = 8


class Record(NamedTuple):
    split: tuple[str, int]
    at: int
    time: int

    def topic(self):
        return self.split[0]

    def partition(self):
        return self.split[1]

    def timestamp(self):
        return 1, self.time

    def value(self):
        return b"12345"


@pytest.fixture(autouse=True)
def small(monkeypatch):
    monkeypatch.setattr("holdfast.engine.reading.poller.BATCH_RECORDS", FULL)
    for name, value in dict(PIECE=2, MOST_RECORDS=32, LONGEST_WAIT=128).items():
        monkeypatch.setattr(backlog, name, value)


def handed(batches, splits, state=True):
    """Returns the batches that a poller makes of those of its reader, and how many records it held at each poll."""
    assign = pb.Assign(splits=[pb.Split(topic=t, partition=p) for t, p in splits], state_ids=[pb.StateId()] * state)
    poller, out, held, left = Poller(None, assign, SimpleNamespace()), [], [], iter([*batches, Batch(last=True)])
    poller._hand_over = lambda batch: out.append(batch) or True
    poller._poll(SimpleNamespace(poll=lambda _: held.append(len(poller._backlog)) or next(left)))
    return out, held


def in_turns(splits, turns, time=lambda split, at: at):
    return [
        Batch([Record(split, at, time(split, at)) for at in range(turn * FULL, (turn + 1) * FULL)])
        for turn in range(turns) for split in splits
    ]


def records_of(batches):
    return [record for batch in batches for record in batch.records]


@pytest.mark.parametrize("splits", [[("t", 0), ("t", 1), ("t", 2)], [("t", 0), ("u", 0), ("u", 1)]])
def test_partitions_advance_together_and_few_records_are_held(splits):
    out, held = handed(in_turns(splits, 20), splits)
    assert [record.time // 2 for record in records_of(out)] == [at // 2 for at in range(20 * FULL) for _ in splits]
    assert max(held) < 32 and max(len(batch.records) for batch in out) == FULL


def test_large_records_are_held_by_their_bytes(monkeypatch):
    monkeypatch.setattr(backlog, "MOST_BYTES", 80)
    splits = [("t", 0), ("t", 1)]
    assert max(handed(in_turns(splits, 20), splits)[1]) == FULL


def test_a_chain_without_state_holds_nothing():
    splits = [("t", 0), ("t", 1)]
    assert set(handed(in_turns(splits, 20), splits, state=False)[1]) == {0}


def test_records_from_the_future_are_not_overtaken_for_ever():
    splits = [("t", 0), ("t", 1)]
    out, _ = handed(in_turns(splits[:1], 1, lambda *_: 1 << 60) + in_turns(splits[1:], 100), splits)
    assert [record.split for record in records_of(out)].index(splits[0]) == 128


@pytest.mark.parametrize("seed", range(5))
def test_every_record_comes_in_its_order_and_before_what_follows_it(seed):
    rng, splits, batches = random.Random(seed), [("t", 0), ("t", 1), ("t", 2)], []
    for turn in range(200):
        records = [Record(rng.choice(splits), turn * FULL + i, rng.randrange(99)) for i in range(rng.choice((0, 3, *[FULL] * 20)))]
        batches.append(Batch(records, [pb.Split()] * (rng.random() < 0.05), {splits[0]: turn} if rng.random() < 0.05 else {}))

    def before_marks(batches):
        """Returns how many records precede each new start, each end, and the end of the source."""
        counts, count = [], 0
        for batch in batches:
            counts += [count] * bool(batch.splits)
            count += len(batch.records)
            counts += [count] * bool(batch.ends or batch.last)
        return counts

    read, marks, short = records_of(batches), before_marks([*batches, Batch(last=True)]), [len(b.records) < FULL for b in batches]
    out, held = handed(batches, splits)
    assert sorted(records_of(out), key=lambda record: record.split) == sorted(read, key=lambda record: record.split)
    assert records_of(out) != read and before_marks(out) == marks
    assert not any(count for count, caught_up in zip(held[1:], short) if caught_up)

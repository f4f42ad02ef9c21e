"""Sources, sinks and calls of the program."""

import asyncio
import threading

import pytest
from jobs import collect, environment, execute, unique

import holdfast as hf


@pytest.mark.parametrize("values", [[], ["", "é", None, b"\xff", (1, 2)], list(range(5000)), ["x" * 900_000] * 5], ids=len)
def test_list(values):
    assert collect(environment().from_collection(values)) == values
    assert [thread.name for thread in threading.enumerate() if thread.daemon] == []


def test_pages_count_once_after_a_failed_read():
    failures = [ConnectionError("the API is away")]

    async def read(split, cursor, limit):
        at = int(cursor or 0)
        if at == 30 and split == "b" and failures:
            raise failures.pop()
        return hf.Page([(split, at), (split, at + 1)], str(at + 2), end=at == 38, wait=10)

    env = environment().set_parallelism(2).enable_checkpointing(30)
    assert sorted(collect(env.from_source(hf.CursorSource(read, lambda: ["a", "b", "c"])))) == [(s, n) for s in "abc" for n in range(40)]
    assert not failures


def test_list_with_timestamps():
    strategy = hf.WatermarkStrategy.for_monotonous_timestamps().with_timestamp_assigner(lambda at: at)
    keyed = environment().from_collection([1, 2, 11]).assign_timestamps_and_watermarks(strategy).key_by(lambda _: "")
    assert collect(keyed.window(hf.TumblingEventTimeWindows.of(10)).count(lambda _, window, n: (window.start, n))) == [(0, 2), (10, 1)]


@pytest.mark.parametrize("submission", ["", "the-same"])
def test_next_process_gets_the_same_batch_of_a_finished_job(submission, monkeypatch):
    monkeypatch.setenv("HOLDFAST_SUBMISSION_ID", submission)
    env, name, seen, away = environment(), unique(), [], True

    async def deliver(batch):
        seen.append(batch)
        if away:
            if len(seen) == 2:
                env.stop()
            raise ConnectionError("the target is away")

    env.from_collection(["a", "b"]).sink_committed(deliver)
    with pytest.raises(hf.StoppedError):
        execute(env, name)
    away = False
    execute(env, name)
    assert len(seen) >= 3 and all(batch == seen[0] for batch in seen)
    assert seen[0].values == ["a", "b"] and len(set(seen[0].value_ids)) == 2


def test_rejected_value_stops_the_sink(monkeypatch):
    monkeypatch.setattr("holdfast.engine.job.bounded.STUCK_AFTER", 0)
    env = environment()
    env.from_collection(["a", "b"]).sink_committed(lambda batch: batch.reject(1, "too rude"))
    with pytest.raises(hf.StatusError, match="cannot write its output"):
        execute(env)


@pytest.mark.parametrize("before", [
    lambda numbers: numbers,
    lambda numbers: numbers.key_by(lambda _: ""),
    lambda numbers: numbers.key_by(lambda _: "").max(),
    lambda numbers: numbers.key_by(lambda _: "").join_table(numbers._env.from_collection([("", 0)], uid="table"), max),
], ids=["source", "key_by", "state", "join"])
def test_calls_fill_the_capacity_and_keep_their_order(before):
    running, counts = set(), []

    async def call(n):
        running.add(n)
        counts.append(len(running))
        for _ in range(20 - n % 7):
            await asyncio.sleep(0)
        running.remove(n)
        return -n

    assert collect(before(environment().from_collection(range(300))).map_async(call, capacity=8)) == [-n for n in range(300)]
    assert max(counts) == 8

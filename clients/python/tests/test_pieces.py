"""A batch that is collected in pieces gives what a whole one gives, and keys are requested unless the node cannot have them."""

import random
from datetime import timedelta

import pytest
from chains import edge, keys_of, put_out
from test_batches import in_batches
from test_task import Run, counter, interrupted

import holdfast as hf
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.slot.slot import LIMITS

LATE = hf.OutputTag("late")
DISORDER = hf.WatermarkStrategy.for_bounded_out_of_orderness(timedelta(days=1))


@pytest.fixture(autouse=True)
def small(monkeypatch):
    monkeypatch.setattr("holdfast.engine.chain.task.PIECE", 3)
    monkeypatch.setattr("holdfast.engine.slot.attempt.PIECE", 3)
    monkeypatch.setattr("holdfast.engine.chain.stages.PIECE", 3)
    monkeypatch.setattr("holdfast.engine.state.workingcopy.PROBED_KEYS", 2)


@hf.stateful(last=hf.ValueStateDescriptor("last", dict))
def with_previous(event, last):
    yield event, last.value()
    last.update(event | {"share": 1 / (event["n"] - 3)})


def windows(keyed):
    return keyed.window(hf.SlidingEventTimeWindows.of(60, 20))


JOBS = {
    "state": lambda keyed: keyed.flat_map(with_previous, uid="it"),
    "count": lambda keyed: windows(keyed).count(uid="it"),
    "sum": lambda keyed: windows(keyed).aggregate(hf.Sum(lambda event: event["n"]), uid="it"),
    "late": lambda keyed: windows(keyed).side_output_late_data(LATE).count(uid="it").get_side_output(LATE),
    "sessions": lambda keyed: keyed.window(hf.EventTimeSessionWindows.with_gap(90)).count(uid="it"),
}


def history(job, pieces):
    """Runs events of which some are left out, doubled, late, or fail in one of the functions."""
    def build(events):
        times = DISORDER.with_timestamp_assigner(lambda event, sent: sent + event["after"] + 0 // (event["n"] - 1))
        timed = events.filter(lambda event: event["n"] % 5).assign_timestamps_and_watermarks(times)
        return JOBS[job](timed.flat_map(lambda event: [event] * (event["n"] % 4)).key_by(lambda event: 40 // (event["n"] - 2), int))

    rng, test = random.Random(1), in_batches(build, configure=lambda env: env.on_record_error(hf.dead_letter("failed")))
    test._task.makes_new_values = pieces
    for now in range(1000, 3000, 50):
        test.send(*[{"n": rng.randrange(30), "after": rng.choice((-300, *range(40)))} for _ in range(rng.randrange(25))], at=now)
        test.watermark(now)
    test.end()
    return test.output(times=True), len(test.dead_letters()), test.totals("it")


@pytest.mark.parametrize("job", JOBS)
def test_pieces_give_the_results_of_a_whole_batch(job):
    found = history(job, pieces=True)
    assert found == history(job, pieces=False) and all(found)


@pytest.mark.parametrize("at", range(10))
def test_a_cut_inside_a_piece_loses_no_value(at):
    job = Run(lambda words, run: words.key_by(str).flat_map(counter).map(interrupted(run, f"{at}=1")).print())
    job.task.makes_new_values = True
    (cut, before), (end, after) = job.begin(*map(str, range(11))).go(), job.go()
    assert (cut, end) == (at + 1, 11) and before + after == [f"{n}=1" for n in range(11)]


@pytest.mark.parametrize("case", ["empty", "restored", "found", "evicted"])
def test_keys_are_requested_unless_the_node_cannot_have_them(case):
    copy = Run(lambda words, _: words.key_by(str).flat_map(counter).print()).begin("x").copy
    (table,), copy.from_empty, found = copy.tables, case != "restored", case == "found"
    (request,) = copy.requests([(table, ["a", "b"])], LIMITS)
    section = pb.ValueSection(found=bytes([0, found]), value_lengths=[0, 8 * found], values=bytes(8 * found))
    request.fill(pb.Values(sections=[section], last=True))
    if case == "evicted":
        copy.max_bytes = copy._evict_at = 1
    copy.evict()
    assert len(list(copy.requests([(table, ["c"])], LIMITS))) == (case != "empty")
    assert ("c" in table.entries) == (case == "empty")
    with pytest.raises(hf.StateError, match="a key has"):
        list(copy.requests([(table, ["d" * (LIMITS.key_bytes + 1)])], LIMITS))


def counted_words(env, source, results):
    words = env.from_source(source, hf.JsonDeserializationSchema()).filter(bool)
    words.key_by(str).flat_map(counter).map(results.put).print()


def test_an_edge_gets_the_keys_values_and_offsets_of_all_pieces(run):
    running = run(counted_words, *[f'"{n}"' if n % 4 else '""' for n in range(40)])
    moved, kept = put_out(running.assign("source", outputs=[edge(3, "counter", "source")]), 30), [n for n in range(40) if n % 4]
    assert keys_of(moved) == [b"%d" % n for n in kept] and moved.values == moved.keys
    assert [moved.origins[i].offset + offset for i, offset in zip(moved.record_origins, moved.record_offsets)] == kept


@pytest.mark.parametrize(("checkpoints", "restored", "asks"), [(True, 0, False), (True, 5, True), (False, 0, True)])
def test_only_an_attempt_that_begins_empty_stops_asking(run, monkeypatch, checkpoints, restored, asks):
    monkeypatch.setattr("holdfast.engine.state.workingcopy.PROBED_KEYS", 0)
    running = run(counted_words, *['"a"'] * 20)
    stream = running.assign("source", checkpoints=checkpoints, restored_checkpoint_id=restored)
    if asks:
        stream.answer_absent(stream.expect("get"))
    running.put_out(*[f"a={n}" for n in range(1, 21)])
    if checkpoints:
        stream.send(barrier=dict(checkpoint_id=6))
        stream.expect("barrier_passed")
        stream.expect("flush")
        assert stream.expect("checkpoint_ready").positions[0].next_offset == 20

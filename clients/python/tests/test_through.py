"""A Kafka topic between two parts of a job: the test is the node, and writes what it is given to the topic."""

import queue
import threading
from datetime import timedelta

import pytest
from host import cut
from test_edges import Visit, counter

import holdfast as hf
from holdfast._proto import job_pb2 as job
from holdfast.engine.through.through import Lineage
from holdfast.errors import JobProgramError

DAY = 1767225600000  # ms


def topic(name, address="k:1", **more):
    return hf.KafkaTopic(name, {"bootstrap.servers": address, "group.id": "g"} | more)


@pytest.fixture
def run(host, kafka, request):
    """A job that counts visits behind a topic."""
    name, results = request.node.name, queue.Queue()
    kafka.create(name)
    env = hf.StreamExecutionEnvironment(host.address)
    env.enable_checkpointing(1000)
    source = hf.KafkaSource(f"{name}-in", {"bootstrap.servers": kafka.address})
    visits = env.from_source(source, lambda record: Visit(record.value().decode(), record.offset()))
    visits.filter(lambda visit: visit.user != "-").key_by(lambda visit: visit.user).through(topic(name, kafka.address)).flat_map(
        counter
    ).map(results.put).print()
    host.answer.job_id, host.answer.streams = "1234567890abcdef" * 2, 2

    def execute():
        with pytest.raises(hf.StoppedError):
            env.execute(name)

    running = threading.Thread(target=execute)
    yield lambda: running.start(), results
    env.stop()
    running.join(30)


def assign(host, token, uid, of, **more):
    stream = host.stream()
    stream.token = token
    stream.send(assign=dict(
        attempt=token, operator_uid=uid, parallelism=1, max_parallelism=1, key_group_end=1, splits=[dict(topic=of, start_offset=0)],
        checkpoints_enabled=True, **more,
    ))
    return stream


def test_records_come_back_as_they_were(host, kafka, run, request):
    start, results = run
    name = request.node.name
    kafka.write(f"{name}-in", "a", "-", "b", timestamp=DAY, headers=[("trace", b"1")])
    start()
    sinks = [dict(operator_uid="filter-through-sink", id=4)]
    first = assign(host, 10, "source", f"{name}-in", sinks=sinks, latest_completed_id=5)
    keys, values, times, headers = [], [], [], []
    while len(keys) < 2:  # a batch may have one of them
        batch = first.expect("sink_output").batch
        keys += cut([length - 1 for length in batch.key_lengths], batch.keys)
        values += cut([length - 1 for length in batch.value_lengths], batch.values)
        times += batch.timestamps_ms
        headers += [(header.key, header.value) for record in batch.headers for header in record.headers]
    assert (keys, headers) == ([b"a", b"b"], [("trace", b"1"), ("__holdfast.timestamp", b"%d" % DAY)] * 2)
    assert min(times) > DAY  # the topic's retention must not count from the event's time
    assert {value[:21] for value in values} == {b"\x021234567890ab" + (5).to_bytes(8, "big")}

    # What another job put out is left out, unless it is from before the cut of a snapshot from which this one went on.
    others = [b"\x02" + b"other".ljust(12) + n.to_bytes(8, "big") + values[0][21:] for n in (6, 7)]
    strangers = [b"\x02" + b"stranger".ljust(12) + bytes(8) + values[0][21:]]
    kafka.write(name, values[0], *others, *strangers, values[1])
    state = b"".join(len(part).to_bytes(4, "little") + part for part in (b"00000001other       ", (7).to_bytes(8, "little")))
    second = assign(
        host, 20, "filter-through", name, co_partitioned=True, operator_state_messages=1,
        state_ids=[dict(operator_uid="counter", state_name="count", id=7)],
    )
    second.send(restored_operator_state=dict(states=[dict(operator_uid="filter-through", state_name="origins", content=state)]))
    second.answer(a=0, b=0)
    assert [results.get(timeout=30) for _ in range(3)] == [(Visit("a", 0), 1), (Visit("a", 0), 2), (Visit("b", 2), 1)]
    second.send(barrier=dict(checkpoint_id=3))
    second.expect("barrier_passed")
    second.expect("flush")
    (states,) = second.expect("checkpoint_ready").operator_states
    assert b"00000002" + b"1234567890ab" in states.content and b"other" in states.content


def test_specification():
    for mode, guarantee in (("EXACTLY_ONCE", 3), ("AT_LEAST_ONCE", 2)):
        env = hf.StreamExecutionEnvironment("localhost:1")
        env.enable_checkpointing(1000, hf.CheckpointingMode[mode])
        read = env.from_source(hf.KafkaSource("in", {"bootstrap.servers": "k:1"})).set_parallelism(2)
        made = read.map(str.upper, uid="m").set_parallelism(2)
        made.key_by(str).through(topic("t", **{"compression.type": "lz4"})).flat_map(counter, uid="c").set_parallelism(3)
        spec = {operator.uid: operator for operator in env.job_spec("job").operators}
        sink, source = spec["m-through-sink"], spec["m-through"]
        assert (sink.parallelism, source.parallelism) == (2, 3)
        assert sink.sink.delivery_guarantee == guarantee == job.DeliveryGuarantee.Value(f"DELIVERY_GUARANTEE_{mode}")
        assert sink.sink.properties["partitioner"] == "murmur2" and "group.id" not in sink.sink.properties
        assert spec["c"].inputs[0].partitioning == job.PARTITIONING_CO_PARTITIONED
        assert [state.name for state in source.operator_states] == ["origins"]


def test_records_behind_the_topic_are_as_late_as_before_it():
    env = hf.StreamExecutionEnvironment("localhost:1")
    env.enable_checkpointing(1000)
    strategy = hf.WatermarkStrategy.for_bounded_out_of_orderness(timedelta(minutes=1)).with_timestamp_assigner(int)
    read = env.from_source(hf.KafkaSource("in", {"bootstrap.servers": "k:1"})).assign_timestamps_and_watermarks(strategy)
    read.key_by(str).through(topic("t"))
    found = {operator.uid: operator.watermarks for operator in env.job_spec("job").operators if operator.HasField("source")}
    assert found == {
        "source": job.WatermarkStrategy(max_out_of_orderness_ms=60_000, own_timestamps=True),
        "source-through": job.WatermarkStrategy(max_out_of_orderness_ms=62_000, follows_sink="source-through-sink"),
    }


@pytest.mark.parametrize(("build", "why"), [
    (lambda env, read: env.enable_checkpointing(1000) and read.key_by(str).through("t"), "needs a KafkaTopic"),
    (lambda env, read: env.disable_checkpointing() and read.key_by(str).through(topic("t")), "the job has none; enable them"),
    (lambda env, read: env.enable_checkpointing(1000) and read.key_by(str).through(topic("in")), "'source' uses as well"),
    (lambda env, read: env.enable_checkpointing(1000) and (
        read.key_by(str).through(topic("t")), read.sink_to(hf.KafkaSink("t", {"bootstrap.servers": "k:1"}))
    ), "'sink' uses as well"),
])
def test_refusals(build, why):
    env = hf.StreamExecutionEnvironment("localhost:1")
    with pytest.raises(JobProgramError, match=why):
        build(env, env.from_source(hf.KafkaSource("in", {"bootstrap.servers": "k:1"})))
        env.job_spec("job")


@pytest.mark.parametrize("value", [None, b"", b'{"customer":"anna","amount":3,"n":1}', b"\x02short"])
def test_record_of_something_else(value):
    with pytest.raises(hf.StateError, match="topic of its own"):
        Lineage("job").has(value)

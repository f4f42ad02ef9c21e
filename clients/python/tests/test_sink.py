"""What the Kafka sink writes by itself, and what it says where it cannot."""

import logging
import signal
import threading
import time
from datetime import datetime
from types import SimpleNamespace

import pytest

import holdfast as hf
from holdfast import environment
from holdfast._proto import job_pb2 as job
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.job.execution import Execution
from holdfast.engine.slot.slot import LIMITS
from holdfast.engine.transport.session import Inbox
from holdfast.engine.transport.sinks import Published, timed
from holdfast.errors import Failure

KEYS = [f"k{n}" for n in range(12)]
WHERE_JAVA_PUTS_THEM = [1, 1, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0]  # of two partitions
AT_LEAST_ONCE = hf.DeliveryGuarantee.AT_LEAST_ONCE


def warnings(caplog):
    return [record.getMessage() for record in caplog.records if record.levelno == logging.WARNING]


@pytest.fixture
def write():
    """Writes values through a sink, and waits until Kafka has confirmed them."""
    opened = []

    def write(sink, values, serializer=lambda value: value):
        output = sink.output("sink", serializer)
        opened.append(output)
        output.open(None, Inbox())
        for value in values:
            output.put(value)
        output.write(output.take())
        until = time.monotonic() + 30
        while not output.safe(output.mark()):
            output.check()
            assert time.monotonic() < until, "nothing is confirmed"
            threading.Event().wait(0.01)

    yield write
    for output in opened:
        output.close()


@pytest.mark.parametrize("guarantee", [hf.DeliveryGuarantee.NONE, AT_LEAST_ONCE])
def test_keys_go_where_java_puts_them(fake, write, guarantee):
    broker = fake()
    broker.create("out", 2)
    sink = hf.KafkaSink("out", {"bootstrap.servers": broker.address}, guarantee)
    assert "partitioner" not in sink.spec().properties  # the cluster says which one
    sink.accept("sink", job.SinkSpec(properties={"partitioner": "murmur2_random"}))
    write(sink, KEYS, lambda key: (key, "v"))
    found = {record.key().decode(): record.partition() for record in broker.read("out", len(KEYS))}
    assert [found[key] for key in KEYS] == WHERE_JAVA_PUTS_THEM


def test_job_keeps_the_partitioner_that_it_had(fake, write):
    broker = fake()
    broker.create("out", 2)
    sink = hf.KafkaSink("out", {"bootstrap.servers": broker.address})
    sink.accept("sink", job.SinkSpec())  # of a release in which there was none
    write(sink, ["k3"], lambda key: (key, "v"))
    assert broker.read("out", 1)[0].partition() == 1  # by CRC32


def test_named_partitioner_is_in_the_specification():
    sink = hf.KafkaSink("out", {"bootstrap.servers": "127.0.0.1:1", "partitioner": "consistent"})
    assert sink.spec().properties["partitioner"] == "consistent"
    sink.accept("sink", job.SinkSpec())  # a node of an earlier release says nothing
    assert sink.output("sink", str)._config["partitioner"] == "consistent"


def test_partitioner_comes_with_the_answer_to_submit(host, kafka):
    env = hf.StreamExecutionEnvironment(host.address)
    sink = hf.KafkaSink("out", {"bootstrap.servers": kafka.address})
    env.from_source(hf.KafkaSource("words", {"bootstrap.servers": kafka.address})).sink_to(sink, uid="out")
    host.answer = job.SubmitResponse(job_id="j", warnings=["linger.ms has no effect"])
    host.answer.spec.operators.add(uid="out").sink.properties["partitioner"] = "murmur2_random"
    running = threading.Thread(target=env.execute, args=("partitioned",))
    running.start()
    host.stream().send(job_ended=dict(status=job.JOB_STATUS_FINISHED))
    running.join(30)
    assert host.submitted.get(timeout=1).takes_partitioner
    assert sink._partitioners == {"out": "murmur2_random"}


@pytest.fixture(params=[hf.DeliveryGuarantee.NONE, hf.DeliveryGuarantee.EXACTLY_ONCE])
def put(request):
    """Gives a value to a sink that is connected to nothing, and returns the headers and the time of its record."""
    output = hf.KafkaSink("out", {"bootstrap.servers": "127.0.0.1:1"}, request.param).output("sink", lambda value: value)

    def put(value):
        if request.param is hf.DeliveryGuarantee.NONE:
            output.put(value)
            return output.take()[0].headers, output.rows
        batches, inbox = [], Inbox()
        published = Published(pb.Assign(sinks=[dict(operator_uid="sink", id=1)]), SimpleNamespace(limits=LIMITS), None, inbox)
        published.emit = lambda output: batches.append(output.batch)
        output.open(published, inbox)
        output.put(value)
        output.send()
        return [(header.key, header.value) for header in batches[0].headers[0].headers], output.rows

    return put


@pytest.mark.parametrize("value, error", [
    (hf.ProducerRecord("v", headers=[("a", 1)]), "keys and values of records must be str, bytes or None"), (hf.ProducerRecord("v", partition="1"), "integer"),
    (hf.ProducerRecord("v", headers=[(b"a", b"1")]), "the name of a header"), (hf.ProducerRecord("v", timestamp=datetime(2026, 1, 31)), "timestamp"),
    (("k", "v", "more"), "too many values"),
])
def test_record_that_cannot_be_written_is_refused_at_once(put, value, error):
    """Later nobody knows which input it came from."""
    with pytest.raises((TypeError, ValueError), match=error):
        put(value)


def test_record_is_understood_as_it_is_meant(put):
    for headers in ([("trace", "1"), ("none", None)], {"trace": "1", "none": b""}):
        found, left = put(hf.ProducerRecord("v", headers=headers, timestamp=1769862601250.5))
        assert [(name, value or b"") for name, value in found] == [("trace", b"1"), ("none", b"")] and not left


def test_fewer_acks_than_the_guarantee_needs(caplog):
    sink = hf.KafkaSink("out", {"bootstrap.servers": "127.0.0.1:1", "acks": 1}, AT_LEAST_ONCE)
    sink.spec()
    assert [w for w in warnings(caplog) if "acks" in w] == [
        "the Kafka sink of out runs with acks=all, not acks=1: with AT_LEAST_ONCE no confirmed record may be lost with one broker"
    ]
    assert sink.output("sink", str)._config["acks"] == "all"
    with pytest.raises(hf.JobProgramError, match="acks cannot be 0"):
        hf.KafkaSink("out", {"bootstrap.servers": "127.0.0.1:1", "acks": 0}, AT_LEAST_ONCE).spec()


@pytest.mark.parametrize("count", [160, 2000])  # of 160 the last ones are a batch that fits before the others do
def test_batch_that_is_too_large_for_its_topic_is_divided(fake, write, count):
    broker = fake()
    broker.create("small", max_message_bytes=10_000)
    values = [f"{n:0100}" for n in range(count)]
    write(hf.KafkaSink("small", {"bootstrap.servers": broker.address, "linger.ms": 100}, AT_LEAST_ONCE), values)
    newest = dict.fromkeys(record.value().decode() for record in reversed(broker.read("small")))
    assert list(newest)[::-1] == values  # what fitted before the division is there again, so that the order is right


def test_record_that_is_too_large_is_named(fake, write):
    broker = fake()
    broker.create("small", max_message_bytes=10_000)
    sink = hf.KafkaSink("small", {"bootstrap.servers": broker.address}, AT_LEAST_ONCE)
    with pytest.raises(Failure, match='sink sink: a record of 20000 bytes is more than the topic "small" accepts; raise its max.message.bytes'):
        write(sink, ["a", "x" * 20_000, "b"])
    with pytest.raises(Failure, match="larger than message.max.bytes, a property of the sink"):
        write(sink, ["x" * 2_000_000])


def test_output_of_a_program_that_stops_is_written(host, fake, monkeypatch):
    broker, running = fake(), []
    monkeypatch.setattr(environment, "Execution", lambda *given: running.append(Execution(*given)) or running[0])
    broker.write("in", "a")
    env = hf.StreamExecutionEnvironment(host.address).disable_checkpointing()
    counter = hf.stateful(count=hf.ValueStateDescriptor("count", int, default=0))(lambda word, count: count.update(1) or [word])
    counts = env.from_source(hf.KafkaSource("in", {"bootstrap.servers": broker.address})).key_by(str).flat_map(counter, uid="counter")
    counts.sink_to(hf.KafkaSink("out", {"bootstrap.servers": broker.address, "linger.ms": 300}), uid="out")

    def run():
        with pytest.raises(hf.StoppedError):
            env.execute("stopped")

    program = threading.Thread(target=run)
    program.start()
    stream = host.stream()
    stream.assign(10, "in", checkpoints=False)
    stream.answer(a=0)
    flush = stream.expect("flush")  # without checkpoints, output waits until its changes are safe
    running[0]._signals.number = signal.SIGTERM
    threading.Event().wait(0.5)
    stream.acknowledge(flush.seq)
    program.join(30)
    assert not program.is_alive()
    assert [record.value() for record in broker.read("out")] == [b"a"]


def test_producer_ends_with_an_error(fake, write):
    broker = fake()
    broker.create("out")
    sink = hf.KafkaSink("out", {"bootstrap.servers": broker.address, "linger.ms": 1000}, AT_LEAST_ONCE)
    with pytest.raises(Failure, match="larger than message.max.bytes"):
        write(sink, ["a", "x" * 2_000_000])
    threading.Event().wait(2)
    assert broker.read("out") == []  # or it would come after what the next attempt writes


def test_records_have_the_time_of_their_values_where_time_goes_through_the_job():
    own = hf.ProducerRecord("v", timestamp=7)
    assert timed(lambda value: ("k", value), lambda: 5)("v") == hf.ProducerRecord("v", "k", timestamp=5)
    assert timed(lambda _: own, lambda: 5)("v") == own


@pytest.mark.parametrize("ahead, kept", [(40 * 60_000, True), (86_400_000, False), (-(1 << 50), False)])
def test_a_time_that_a_default_broker_refuses_is_written_as_now(ahead, kept):
    before = int(time.time() * 1000)
    for serializer in str, lambda value: hf.ProducerRecord(value, timestamp=before + ahead):
        written = timed(serializer, lambda: before + ahead)("v").timestamp
        assert written == before + ahead if kept else before <= written <= time.time() * 1000


def test_a_timestamp_that_the_topic_refuses_is_named(fake, write):
    broker = fake()
    broker.create("out")
    broker.fault("Produce", 32)  # INVALID_TIMESTAMP
    sink = hf.KafkaSink("out", {"bootstrap.servers": broker.address}, AT_LEAST_ONCE)
    with pytest.raises(Failure, match="does not accept a record with the time 5000 .* message.timestamp.after.max.ms"):
        write(sink, [hf.ProducerRecord("a"), hf.ProducerRecord("b", timestamp=5000)])

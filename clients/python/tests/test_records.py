"""What user code sees of a record, and which one is named when it fails."""

import json
import threading
import time

import pytest
from host import DEADLINE

import holdfast as hf
from holdfast._proto import job_pb2 as job
from holdfast.engine.job import jobreport
from holdfast.engine.records.failures import shown

GOOD, BROKEN, NULL = b'{"user": "a"}', b"{", None


def as_json(record):
    return json.loads(record.value())


async def user(value):
    return value["user"]


def keyed(value, ctx):
    yield json.loads(value)["user"]


def users(value):
    yield value["user"]


@hf.stateful(count=hf.ValueStateDescriptor("count", int, default=0))
def counter(value, count):
    count.update(count.value() + 1)
    return count.value()


def written(env, source):
    """The serializer runs after the function, and is another operator."""
    sink = hf.KafkaSink("never", {"bootstrap.servers": source.properties["bootstrap.servers"]})
    env.from_source(source, as_json).key_by(lambda v: "k").map(lambda v: v, uid="m").sink_to(sink, lambda v: v["user"], uid="out")


CASES = {
    "deserializer": (BROKEN, lambda env, source: env.from_source(source, as_json).print(), "source: json.decoder.JSONDecodeError"),
    "null": (NULL, lambda env, source: env.from_source(source, as_json).print(), "source: TypeError"),
    "text": (b"\xff", lambda env, source: env.from_source(source).print(), "source: UnicodeDecodeError"),
    "function": (b"{}", lambda env, source: env.from_source(source, as_json).map(lambda v: v["user"], uid="m").print(), "m: KeyError: 'user'"),
    "generator": (b"{}", lambda env, source: env.from_source(source, as_json).flat_map(users).print(), "users: KeyError: 'user'"),
    "coroutine": (b"{}", lambda env, source: env.from_source(source, as_json).map(user).print(), "user: KeyError: 'user'"),
    "key": (b'{"user": null}', lambda env, source: env.from_source(source, as_json).key_by(lambda v: v["user"]).map(str, uid="m").print(),
            "m: TypeError: a key must be str, bytes, int, float or bool, but is NoneType"),
    "keyed": (b"{}", lambda env, source: env.from_source(source).key_by(lambda v: "k").process(keyed, uid="m").print(), "m: KeyError: 'user'"),
    "later": (b"{}", lambda env, source: env.from_source(source).key_by(lambda v: "k").map(str, uid="m").process(keyed, uid="n").print(),
              "n: KeyError: 'user'"),
    "serializer": (b"{}", written, "out: KeyError: 'user'"),
    "type": (b'{"user": 1}', written, "out: TypeError: keys and values of records must be str, bytes or None, but a serializer gave int"),
}


def run(host, kafka, topic, build):
    """Runs a program over the topic until its attempt has failed, or ends the job after `printed` lines."""
    env = hf.StreamExecutionEnvironment(host.address).disable_checkpointing()
    build(env, hf.KafkaSource(topic, {"bootstrap.servers": kafka.address}))
    running = threading.Thread(target=env.execute, args=(topic,), daemon=True)
    running.start()
    return host.stream(), running


@pytest.mark.parametrize("case", CASES)
def test_record_with_which_user_code_fails_is_named(host, kafka, case):
    record, build, error = CASES[case]
    topic = f"fails-{case}"
    kafka.write(topic, GOOD, GOOD, record, GOOD)
    stream, running = run(host, kafka, topic, build)
    stream.assign(10, topic)
    failed = stream.expect("failed").error
    assert failed.message.startswith(f"{topic}[0] offset 2: operator {error}")
    assert failed.message.endswith(f"; value {shown(record)}")
    assert [failed.metadata[key] for key in ("topic", "partition", "offset", "operator")] == [topic, "0", "2", error.split(":")[0]]
    stream.send(job_ended=dict(status=job.JOB_STATUS_FINISHED))
    running.join(30)


def test_key_that_cannot_be_stored_fails_alone(host, kafka, capsys):
    """Half a character, which JSON may have."""
    kafka.write("half", GOOD, b'{"user": "\\ud83d"}', GOOD)

    def build(env, source):
        env.on_record_error(hf.skip())
        env.from_source(source, as_json).key_by(lambda v: v["user"]).map(counter, uid="counter").print()

    stream, running = run(host, kafka, "half", build)
    stream.assign(10, "half")
    stream.answer(a=0)
    while stream.progress.records < 3:
        stream.heartbeats.get(timeout=30)
    assert stream.progress.failed_records == 1
    stream.send(job_ended=dict(status=job.JOB_STATUS_FINISHED))
    running.join(30)
    assert capsys.readouterr().out.splitlines() == ["1", "2"]


def test_dead_letters_are_the_records_as_they_were(host, kafka, capsys):
    topic, dead = "dead", "dead-letters"
    kafka.create(dead)
    kafka.write(topic, GOOD)
    kafka.write(topic, b"\xff{", key=b"\xfe", headers=[("trace", b"\xfd"), ("none", None)], timestamp=1234567)
    kafka.write(topic, NULL, GOOD)

    def build(env, source):
        env.enable_checkpointing(1000, hf.CheckpointingMode.AT_LEAST_ONCE)
        env.on_record_error(hf.dead_letter(dead))
        env.from_source(source, as_json).key_by(lambda v: v["user"]).map(str, uid="m").print()

    stream, running = run(host, kafka, topic, build)
    operators = host.submitted.get(timeout=30).spec.operators
    letters = next(operator for operator in operators if operator.uid == "source-dead-letters")
    assert (letters.uid, letters.inputs[0].operator_uid, list(letters.sink.topics)) == ("source-dead-letters", "source", [dead])
    assert letters.sink.delivery_guarantee == job.DELIVERY_GUARANTEE_AT_LEAST_ONCE
    stream.assign(10, topic)
    bad, null = kafka.read(dead, 2)
    assert (bad.key(), bad.value(), bad.timestamp()[1], bad.headers()[:2]) == (b"\xfe", b"\xff{", 1234567, [("trace", b"\xfd"), ("none", None)])
    assert (null.key(), null.value()) == (None, None)
    said = dict(null.headers())
    assert (said["__holdfast.errors.offset"], said["__holdfast.errors.exception"]) == (b"2", b"TypeError")
    while stream.progress.records < 4:
        stream.heartbeats.get(timeout=30)
    assert stream.progress.failed_records == 2
    stream.send(job_ended=dict(status=job.JOB_STATUS_FINISHED))
    running.join(30)
    assert capsys.readouterr().out.splitlines() == ["{'user': 'a'}"] * 2


def test_host_knows_the_record_before_user_code_does(host, kafka):
    kafka.write("in-hand", "0", "1", "2")
    heard, streams = [], []

    def look(record):
        heard.append((int(record.value()), streams[0].in_hand[-1]))

    stream, running = run(host, kafka, "in-hand", lambda env, source: env.from_source(source, look).print())
    streams.append(stream)
    stream.assign(10, "in-hand", report_records=True)
    while stream.progress.records < 3 or stream.in_hand[-1] is not None:
        stream.heartbeats.get(timeout=30)
    assert heard == [(0, 0), (1, 1), (2, 2)]
    stream.send(job_ended=dict(status=job.JOB_STATUS_FINISHED))
    running.join(30)


def test_record_that_ended_attempts_is_named(host, kafka):
    kafka.write("ended", "a", "b")
    stream, running = run(host, kafka, "ended", lambda env, source: env.from_source(source).print())
    stream.assign(10, "ended", failed_records=[dict(topic="ended", offset=1)])
    assert "ended[0] offset 1: operator source: " in stream.expect("failed").error.message
    stream.send(job_ended=dict(status=job.JOB_STATUS_FINISHED))
    running.join(30)


def test_record_is_looked_for_after_a_value_that_was_too_large(host, kafka, monkeypatch, caplog):
    """Of a value that grows the nodes know only that it is too large."""
    monkeypatch.setattr(jobreport, "SOON", 0.05)
    host.description = job.JobDescription(summary=dict(status=job.JOB_STATUS_SUSPENDED), reason=dict(reason="ERROR_REASON_VALUE_TOO_LARGE"))

    @hf.stateful(seen=hf.ValueStateDescriptor("count", str, default=""))
    def remember(word, seen):
        seen.update(seen.value() + word * 60_000)

    kafka.write("grows", "a", "b", "a", "a", "b")
    stream, running = run(host, kafka, "grows", lambda env, source: env.from_source(source).key_by(str).flat_map(remember, uid="counter").print())
    while "SUSPENDED" not in caplog.text:
        stream.heartbeats.get(timeout=30)
    stream.assign(10, "grows")
    while (message := stream.received.get(timeout=30)).WhichOneof("message") != "failed":
        if message.HasField("get"):
            stream.answer_absent(message.get)
    assert "grows[0] offset 3: operator counter: " in message.failed.error.message
    stream.send(job_ended=dict(status=job.JOB_STATUS_FINISHED))
    running.join(30)


def test_source_may_not_read_its_dead_letters(host, kafka):
    env = hf.StreamExecutionEnvironment(host.address)
    env.on_record_error(hf.dead_letter("loop-dead"))
    env.from_source(hf.KafkaSource(topic_pattern="loop.*", properties={"bootstrap.servers": kafka.address})).print()
    with pytest.raises(hf.JobProgramError, match="reads the dead-letter topic loop-dead"):
        env.job_spec("loop")


def test_deserializer_sees_headers_and_nulls(host, kafka, capsys):
    kafka.write("headers", "a", headers={"trace": b"1"})
    kafka.write("headers", None)

    def whole(record):
        return record.headers(), record.key(), record.value()

    stream, running = run(host, kafka, "headers", lambda env, source: env.from_source(source, whole).print())
    stream.assign(10, "headers")
    printed, until = "", time.monotonic() + DEADLINE
    while printed.count("\n") < 2 and time.monotonic() < until:
        time.sleep(0.01)
        printed += capsys.readouterr().out
    stream.send(job_ended=dict(status=job.JOB_STATUS_FINISHED))
    running.join(30)
    assert (printed + capsys.readouterr().out).splitlines() == ["([('trace', b'1')], None, b'a')", "(None, None, None)"]

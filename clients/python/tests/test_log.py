"""The log of a program says what it waits for, and what it does not read."""

import logging
import threading
from types import SimpleNamespace

import pytest
from confluent_kafka import KafkaError

import holdfast as hf
from holdfast._proto import job_pb2 as job
from holdfast._proto import operator_pb2 as pb
from holdfast.connectors.kafka import writer as kafkawriter
from holdfast.engine.job import jobreport


def said(caplog):
    return [record.getMessage() for record in caplog.records if record.levelno == logging.WARNING]


@pytest.mark.parametrize("name, properties, start", [
    ("default", {}, 3), ("first", {"auto.offset.reset": "earliest"}, 0), ("group", {"group.id": "known"}, 1),
])
def test_records_that_are_skipped_at_the_start(kafka, caplog, name, properties, start):
    topic = f"skipped-{name}"
    kafka.write(topic, "a", "b", "c")
    source = hf.KafkaSource(topic, {"bootstrap.servers": kafka.address} | properties)
    if "group.id" in properties:
        kafka.commit("known", topic, 1)
    splits = source.discover(pb.DiscoverSplits(operator_uid="words", resolve_offsets=True), threading.Event())
    assert splits[0].start_offset == start
    assert said(caplog) == [
        f"source words starts at the end of {topic}: 3 records before it are not read (auto.offset.reset=earliest reads them)"
    ] * (name == "default")


def test_records_before_a_chosen_start(kafka, caplog):
    caplog.set_level(logging.INFO)
    kafka.write("chosen", "a", "b", "c")
    starts = hf.KafkaOffsetsInitializer
    for start in (starts.latest(), starts.offsets({("chosen", 0): 2}), starts.earliest()):
        source = hf.KafkaSource("chosen", {"bootstrap.servers": kafka.address}, starting_offsets=start)
        source.discover(pb.DiscoverSplits(operator_uid="words", resolve_offsets=True), threading.Event())
    assert [line for line in caplog.messages if "skips" in line] == [
        f"source words skips {count} existing records of chosen, which precede its starting offsets" for count in (3, 2)
    ]


def test_a_table_shows_that_it_starts_at_the_end():
    for reset, start in (("latest", "group-offsets"), ("earliest", None)):
        table = hf.KafkaSource("rows", {"bootstrap.servers": "127.0.0.1:1", "auto.offset.reset": reset}).as_table()
        assert table.spec().properties.get("scan.startup.mode") == start


def test_starting_offsets_that_a_restore_does_not_use(kafka, caplog):
    kafka.write("restored", "a")
    source = hf.KafkaSource("restored", {"bootstrap.servers": kafka.address}, starting_offsets=hf.KafkaOffsetsInitializer.earliest())
    for known in ([], [pb.Split(topic="restored", partition=0)]):
        assert said(caplog) == []
        source.discover(pb.DiscoverSplits(operator_uid="words", resolve_offsets=True, known=known), threading.Event())
    assert "the starting offsets of the source words are not used" in said(caplog)[0]


@pytest.fixture
def program(host, kafka, monkeypatch):
    """A program that runs until the test ends its job, and looks for problems all the time."""
    monkeypatch.setattr(jobreport, "SOON", 0.05)
    env = hf.StreamExecutionEnvironment(host.address)
    words = env.from_source(hf.KafkaSource("words", {"bootstrap.servers": kafka.address}))
    words.sink_to(hf.KafkaSink("counts", {"bootstrap.servers": kafka.address}, hf.DeliveryGuarantee.EXACTLY_ONCE))
    running = threading.Thread(target=env.execute, args=("report",))
    running.start()
    stream = host.stream()
    yield
    stream.send(job_ended=dict(status=job.JOB_STATUS_FINISHED))
    running.join(60)


def test_what_only_the_cluster_knows(host, program, caplog):
    missing = 'the topic "counts" does not exist; create it'
    host.description = job.JobDescription(
        summary=dict(status=job.JOB_STATUS_SUSPENDED), reason=dict(reason="ERROR_REASON_STATE_LOST", message="n2 is gone"),
        waits_for="2 more streams are needed", sinks=[dict(operator_uid="sink", subtask_index=n, problem=dict(message=missing)) for n in range(2)],
        generations=[dict(job_id="0" * 32, status=job.GENERATION_STATUS_CANDIDATE, reason=dict(message="the old one has the state"))],
    )
    wanted = {
        "the job report waits: 2 more streams are needed",
        "this version of the job report waits: the old one has the state",
        f"sink sink: {missing}",
        "the job report is SUSPENDED: STATE_LOST: n2 is gone; `holdfast resume report` continues",
    }
    for _ in range(600):
        if wanted <= set(said(caplog)):
            break
        threading.Event().wait(0.1)
    threading.Event().wait(0.3)  # some more looks
    assert sorted(said(caplog)) == sorted(wanted)  # each once


class Waiting:
    """A producer whose brokers have confirmed nothing yet, and do not have the topic."""

    def list_topics(self, topic, _):
        return SimpleNamespace(topics={topic: SimpleNamespace(error=KafkaError(KafkaError.UNKNOWN_TOPIC_OR_PART))})


def test_missing_output_topic_is_reported_while_records_wait(monkeypatch, caplog):
    monkeypatch.setattr(kafkawriter, "PATIENCE", 0.0)
    writer = kafkawriter.Writer("counts-sink", {}, None, "counts", False, str)
    writer._look_for_topic(Waiting())
    assert said(caplog) == []  # nothing waits
    writer._open[0] = ["a"]
    for _ in range(4):
        writer._look_for_topic(Waiting())
    assert said(caplog) == ['sink counts-sink: the topic "counts" does not exist; create it']

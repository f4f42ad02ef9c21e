"""Properties as people bring them along from Java, and what librdkafka does not know."""

import logging
import subprocess
import sys

import pytest

import holdfast as hf
from holdfast.connectors.kafka.outage import Outage

SERVERS = {"bootstrap.servers": "127.0.0.1:1"}


def test_what_only_tunes_java_is_named_in_one_warning(caplog):
    source = hf.KafkaSource("words", SERVERS | {
        "key.deserializer": "org.apache.kafka.common.serialization.StringDeserializer", "max.poll.records": 500,
        "metrics.num.samples": 2, "receive.buffer.bytes": 65536, "fetch.max.wait.ms": 100,
    })
    source.spec()
    assert [record.getMessage() for record in caplog.records if record.levelno == logging.WARNING] == [
        "the Kafka source of words: these properties have no effect here, and can be removed: "
        "key.deserializer, max.poll.records, metrics.num.samples, receive.buffer.bytes"
    ]
    assert source.properties["fetch.wait.max.ms"] == "100"


def test_checksums_are_verified_unless_the_program_says_otherwise() -> None:
    assert hf.KafkaSource("words", SERVERS).config(Outage("words"))["check.crcs"] is True
    assert hf.KafkaSource("words", SERVERS | {"check.crcs": "false"}).config(Outage("words"))["check.crcs"] == "false"


@pytest.mark.parametrize("given, want", [({}, 10), ({"fetch.queue.backoff.ms": 500}, "500")])
def test_a_full_queue_does_not_hold_fetches_for_a_second(given, want):
    assert hf.KafkaSource("words", SERVERS | given).config(Outage("words"))["fetch.queue.backoff.ms"] == want


@pytest.mark.parametrize("name, advice", [
    ("sasl.jaas.config", "write sasl.mechanism, sasl.username and sasl.password"), ("ssl.truststore.location", "ssl.ca.location"),
    ("partitioner.class", "write partitioner"), ("grop.id", "No such configuration property"), ("oauth_cb", "must be a function"),
])
@pytest.mark.parametrize("make", [hf.KafkaSource, hf.KafkaSink])
def test_what_can_never_work_is_refused_before_the_job_is_submitted(make, name, advice):
    with pytest.raises(hf.JobProgramError, match=advice):
        make("words", SERVERS | {name: "x"}).spec()


def test_nodes_cannot_call_a_function():
    with pytest.raises(hf.JobProgramError, match="stats_cb is a function"):
        hf.KafkaSink("words", SERVERS | {"stats_cb": print}, hf.DeliveryGuarantee.EXACTLY_ONCE).spec()


@pytest.mark.parametrize("name", ["key.deserialiser", "sasl.jaas.config"])
def test_a_program_with_such_a_property_is_not_started_again(name):
    program = f"""
import holdfast as hf
env = hf.StreamExecutionEnvironment("127.0.0.1:1")
env.from_source(hf.KafkaSource("words", {SERVERS | {name: "x"}})).print()
env.execute("refused")
"""
    ended = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, env={"PYTHONPATH": ":".join(sys.path)})
    assert (ended.returncode, name in ended.stderr) == (78, True), ended.stderr

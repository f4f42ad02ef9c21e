"""One setting changes the defaults of checkpoints, Kafka sources and Kafka sinks."""

import pytest

import holdfast as hf
from holdfast._proto import job_pb2 as job
from holdfast.testing import StreamTest

NOWHERE = {"bootstrap.servers": "127.0.0.1:1"}
ONCE, NONE = job.DELIVERY_GUARANTEE_EXACTLY_ONCE, job.DELIVERY_GUARANTEE_NONE


def copying(source: hf.KafkaSource, sink: hf.KafkaSink) -> hf.StreamExecutionEnvironment:
    env = hf.StreamExecutionEnvironment("127.0.0.1:1")
    env.from_source(source).sink_to(sink)
    return env


def settings(env: hf.StreamExecutionEnvironment) -> tuple[int, str, list[int]]:
    spec = env.job_spec("copy")
    guarantees = [operator.sink.delivery_guarantee for operator in spec.operators if operator.HasField("sink")]
    return spec.checkpoint.interval_ms, spec.operators[0].source.properties["auto.offset.reset"], guarantees


def test_defaults_change_in_that_job_only() -> None:
    source, sink = hf.KafkaSource("in", NOWHERE), hf.KafkaSink("out", NOWHERE)
    assert settings(copying(source, sink).enable_exactly_once()) == (1000, "earliest", [ONCE])
    assert settings(copying(source, sink)) == (0, "latest", [NONE])


def test_explicit_settings_stay() -> None:
    source = hf.KafkaSource("in", NOWHERE | {"auto.offset.reset": "latest"})
    env = copying(source, hf.KafkaSink("out", NOWHERE, hf.DeliveryGuarantee.NONE))
    assert settings(env.enable_checkpointing(60_000).enable_exactly_once()) == (60_000, "latest", [NONE])


def test_from_the_configuration_and_for_dead_letters(monkeypatch) -> None:
    monkeypatch.setenv("HOLDFAST_PIPELINE_EXACTLY_ONCE", "true")
    for letters in (hf.KafkaSink("failed", NOWHERE), "failed"):
        env = copying(hf.KafkaSource("in", NOWHERE), hf.KafkaSink("out", NOWHERE))
        env.on_record_error(hf.dead_letter(letters))
        assert settings(env) == (1000, "earliest", [ONCE, ONCE])


@pytest.mark.parametrize("guarantee", list(hf.DeliveryGuarantee)[1:])
def test_a_dead_letter_topic_has_the_guarantee_of_the_sinks(guarantee: hf.DeliveryGuarantee) -> None:
    env = copying(hf.KafkaSource("in", NOWHERE), hf.KafkaSink("out", NOWHERE, guarantee)).enable_checkpointing(1000)
    env.on_record_error(hf.dead_letter("failed"))
    assert settings(env)[2] == [guarantee.value] * 2


def test_dead_letters_that_the_nodes_cannot_write_are_refused() -> None:
    login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "ann", "sasl.password": "plain"}
    env = copying(hf.KafkaSource("in", NOWHERE | login), hf.KafkaSink("out", NOWHERE)).enable_exactly_once()
    env.on_record_error(hf.dead_letter("failed"))
    with pytest.raises(hf.JobProgramError, match=r"dead letters are written exactly once.*sasl\.password.*AT_LEAST_ONCE"):
        settings(env)


def test_a_stream_test_runs_with_the_setting(monkeypatch) -> None:
    monkeypatch.setenv("HOLDFAST_PIPELINE_EXACTLY_ONCE", "true")
    test = StreamTest(lambda words: words.map(str.upper))
    test.send("kelp")
    assert test.output() == ["KELP"]

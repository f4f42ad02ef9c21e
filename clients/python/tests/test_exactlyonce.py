"""The defaults of checkpoints, Kafka sources and Kafka sinks."""

import pytest

import holdfast as hf
from holdfast._proto import job_pb2 as job
from holdfast.testing import StreamTest

NOWHERE = {"bootstrap.servers": "127.0.0.1:1"}
ONCE, NONE = job.DELIVERY_GUARANTEE_EXACTLY_ONCE, job.DELIVERY_GUARANTEE_NONE
TWICE = job.DELIVERY_GUARANTEE_AT_LEAST_ONCE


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
    assert settings(copying(source, sink)) == (1000, "earliest", [ONCE])
    assert settings(copying(source, sink).disable_checkpointing()) == (0, "latest", [NONE])


def test_flinks_rules_leave_checkpoints_off() -> None:
    source = hf.KafkaSource("in", NOWHERE | {"auto.offset.reset": "latest", "enable.auto.commit": False})
    sink, twice = hf.KafkaSink("out", NOWHERE), hf.CheckpointingMode.AT_LEAST_ONCE
    assert settings(copying(source, sink)) == (0, "latest", [NONE])
    assert settings(copying(source, sink).enable_exactly_once()) == (1000, "latest", [ONCE])
    assert settings(copying(source, sink).enable_checkpointing(5000, twice)) == (5000, "latest", [TWICE])


def test_explicit_settings_stay() -> None:
    source = hf.KafkaSource("in", NOWHERE | {"auto.offset.reset": "latest"})
    env = copying(source, hf.KafkaSink("out", NOWHERE, hf.DeliveryGuarantee.NONE))
    assert settings(env.enable_checkpointing(60_000).enable_exactly_once()) == (60_000, "latest", [NONE])


@pytest.mark.parametrize(("name", "value", "want"), [
    ("PIPELINE_EXACTLY_ONCE", "true", (1000, "earliest", [ONCE, ONCE])),
    ("PIPELINE_EXACTLY_ONCE", "false", (1000, "earliest", [TWICE, TWICE])),
    ("EXECUTION_CHECKPOINTING_MODE", "AT_LEAST_ONCE", (1000, "earliest", [TWICE, TWICE])),
    ("EXECUTION_CHECKPOINTING_INTERVAL", "0", (0, "latest", [NONE, NONE])),
    ("PIPELINE_FLINK_SEMANTICS", "true", (0, "latest", [NONE, NONE])),
])
def test_from_the_configuration_and_for_dead_letters(monkeypatch, name: str, value: str, want: tuple) -> None:
    monkeypatch.setenv(f"HOLDFAST_{name}", value)
    for letters in (hf.KafkaSink("failed", NOWHERE), "failed"):
        env = copying(hf.KafkaSource("in", NOWHERE), hf.KafkaSink("out", NOWHERE))
        env.on_record_error(hf.dead_letter(letters))
        assert settings(env) == want


def test_secrets_are_lent_and_not_stored(tmp_path) -> None:
    (tmp_path / "key").write_text("hunter2")
    for name, given in {
        "sasl.password": {"sasl.password": "hunter2"},
        "ssl.key.location": {"security.protocol": "SSL", "ssl.key.location": tmp_path / "key"},
        "sasl.oauthbearer.token": {"oauth_cb": lambda _: ("hunter2", 0), "error_cb": print},
    }.items():
        sink = hf.KafkaSink("out", NOWHERE | given).for_job(hf.DeliveryGuarantee.EXACTLY_ONCE)
        assert sink.spec().properties[name] == "${program:out}" and "hunter2" not in str(sink.spec())
        assert sink.login().secrets[name] == b"hunter2"


def test_a_stream_test_runs_with_the_setting(monkeypatch) -> None:
    monkeypatch.setenv("HOLDFAST_PIPELINE_EXACTLY_ONCE", "true")
    test = StreamTest(lambda words: words.map(str.upper))
    test.send("kelp")
    assert test.output() == ["KELP"]

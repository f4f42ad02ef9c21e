"""A configuration is judged as nodes and the Go client judge it; keys.json has the keys from there."""

import pathlib
from pathlib import Path

import pytest

import holdfast as hf
from holdfast.engine.config import config, configkeys


@pytest.fixture
def load(monkeypatch, tmp_path):
    def load(text, **variables):
        file = tmp_path / "hf.yaml"
        file.write_bytes(text if isinstance(text, bytes) else text.encode())
        monkeypatch.setenv("HOLDFAST_CONFIG", str(file))
        for name, value in variables.items():
            monkeypatch.setenv(name, value)
        try:
            return config.load()
        except hf.JobProgramError as error:
            raise hf.JobProgramError(str(error).replace(str(tmp_path) + "/", "")) from None

    return load


FLINK_CONF = """
jobmanager.rpc.address: localhost
jobmanager.memory.process.size: 1600m
taskmanager.numberOfTaskSlots: 4
parallelism.default: 2
env.java.opts.all: --add-exports=java.base/sun.net.util=ALL-UNNAMED --add-opens=java.base/java.lang=ALL-UNNAMED
state.backend: rocksdb
state.checkpoints.dir: s3a://bucket/checkpoints
state.backend.incremental: true
execution.checkpointing.interval: 3min
execution.checkpointing.unaligned: true
restart-strategy: fixed-delay
restart-strategy.fixed-delay.attempts: 0
"""


FLINK_FILES = sorted((Path(__file__).parents[3] / "integration/testdata/flinkconf").glob("*.yaml"))


@pytest.mark.parametrize("file", FLINK_FILES, ids=lambda file: file.stem)
def test_files_of_flink_as_people_have_them(load, file):
    load(file.read_text().replace("DIR", "/mnt"))
    env = hf.StreamExecutionEnvironment("127.0.0.1:1")
    env.from_source(hf.KafkaSource("words", {"bootstrap.servers": "127.0.0.1:1"})).print()
    checkpoint = env.job_spec("j").checkpoint
    assert (checkpoint.interval_ms, checkpoint.directory) == (1000, "file:///mnt/checkpoints")


@pytest.mark.parametrize("text", [
    FLINK_CONF,
    """
jobmanager: {rpc: {address: localhost}, memory: {process: {size: 1600m}}}
taskmanager: {numberOfTaskSlots: 4}
parallelism: {default: 2}
env: {java: {opts: {all: x}}}
state:
  backend: {type: rocksdb, incremental: true}
  checkpoints: {dir: "s3a://bucket/checkpoints"}
execution: {checkpointing: {interval: 3min, unaligned: {enabled: true}}}
restart-strategy: {type: fixed-delay, fixed-delay: {attempts: 0}}
""",
])
def test_whole_file_of_flink_starts_a_program(load, text):
    load(text)
    env = hf.StreamExecutionEnvironment("127.0.0.1:1")
    env.from_source(hf.KafkaSource("words", {"bootstrap.servers": "127.0.0.1:1"})).print()
    spec = env.job_spec("j")
    assert (spec.checkpoint.interval_ms, spec.checkpoint.incremental, spec.state_backend.name) == (180_000, True, "rocksdb")
    assert spec.restart_strategy.HasField("none")
    assert env.get_parallelism() == 2
    assert any("taskmanager.numberOfTaskSlots" in note and "HOLDFAST_TASK_SLOTS" in note for note in env._notes)


FILES = pathlib.Path(__file__).resolve().parents[3] / "integration/testdata/flinkconf"


@pytest.mark.parametrize("file", sorted(FILES.glob("*.yaml")), ids=lambda file: file.stem)
def test_files_as_people_have_them(load, file):
    assert load(file.read_bytes()).values["execution.checkpointing.interval"] == 1000


@pytest.mark.parametrize("line, problem", [
    ("excution.checkpointing.interval: 1 s", "hf.yaml:1: excution.checkpointing.interval: there is no such key; did you mean execution.checkpointing.interval?"),
    ("sesion-timeout: 1 s", "hf.yaml:1: sesion-timeout: there is no such key; did you mean session-timeout?"),
    ("name: a\nlog.level: loud", 'hf.yaml:2: log.level: "loud" is unknown; use debug, info, warn or error'),
    ("state.memory.max-size: 5 parsecs", 'state.memory.max-size: "5 parsecs" is not a whole number with one of the units b, kb, mb, gb and tb'),
    ("execution.checkpointing.interval: 1 ms", "1 ms is below the minimum, 10 ms"),
    ("state.backend: hashmap\nstate.backend.type: rocksdb", "it means the same as state.backend, and the values differ"),
    ("name: a\nname: a", "hf.yaml:2: name: the key is set twice; the first occurrence is in line 1"),
    ("execution.runtime-mode: BATCH", "this key of Flink is not supported"),
    ("a: [", "it is not YAML"),
    ("name: a\nenv.java.opts: -Da=b: c", "hf.yaml:2: it is not YAML"),
    ("name: é".encode("latin-1"), "save it as plain UTF-8"),
    ("name: a".encode("utf-16-le"), "save it as plain UTF-8"),
    ("name: a".encode("utf-32"), "save it as plain UTF-8"),
    ("state.backend.incremental: yes", '"yes" is neither true nor false'),
    ("a: 1\nb: 2", "2 problems in the configuration\n  hf.yaml:1: a: there is no such key\n  hf.yaml:2: b: there is no such key"),
])
def test_what_is_wrong_is_named_with_its_line(load, line, problem):
    with pytest.raises(hf.JobProgramError) as error:
        load(line)
    assert problem in str(error.value)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_file_as_windows_writes_it(load, encoding):
    assert load("execution.checkpointing.interval: 5 s\r\n".encode(encoding)).values == {"execution.checkpointing.interval": 5000}


def test_variables(load):
    found = load(
        "execution.checkpointing.interval: 5 s", HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL="7 s", HOLDFAST_STATE_BACKEND="hashmap",
        HOLDFAST_EXECUTION_CHECKPOINTING_INTERVALL="1 s", HOLDFAST_LISTEN="x", HOLDFAST_SERVICE_HOST="10.0.0.1", HOLDFAST_WEB_PORT="1",
    )
    assert found.values == {"execution.checkpointing.interval": 7000, "state.backend.type": "filesystem"}
    assert found.notes == [
        "HOLDFAST_EXECUTION_CHECKPOINTING_INTERVALL: there is no such key; did you mean HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL?"
    ]


def test_units():
    assert [configkeys.duration(text) for text in ("5 s", "10min", "7", "P1DT2H", "PT0.25S", "2 Days")] == [5000, 600_000, 7, 93_600_000, 250, 172_800_000]
    assert [configkeys.size(text) for text in ("64 mb", "5kb", "7", "1 g")] == [64 << 20, 5 << 10, 7, 1 << 30]

"""Metrics, samples and the times of functions. integration/e2e/observing tests them on a cluster."""

import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from host import DEADLINE

import holdfast as hf
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.probe.samples import drained, shown
from holdfast.testing import StreamTest


def measure(n, context):
    metrics = context.get_metrics_group()
    metrics.add_group("parity", n % 2).counter("seen").inc()
    metrics.gauge("first", lambda: n)
    metrics.distribution("size").update(n)
    metrics.histogram("size").update(float("nan"))
    metrics.counter("x" * 129).inc()


def test_a_test_reads_metrics_since_the_last_restart(caplog):
    test = StreamTest(lambda numbers: numbers.process(measure))
    test.send(1, 2, 40)
    assert test.metrics() == {"parity.0.seen": 2, "parity.1.seen": 1, "first": 1, "size.count": 3, "size.sum": 43}
    assert caplog.text.count("are not reported") == 1
    test.restart()
    assert test.metrics() == {}


def test_bounds_must_ascend():
    test = StreamTest(lambda numbers: numbers.process(lambda _, context: context.get_metrics_group().histogram("h", (2, 1))))
    with pytest.raises(ValueError, match="ascending order"):
        test.send(1)


@pytest.mark.parametrize("uid, values", [("numbers", ["2", "3"]), ("keyed", ["-2", "-3"]), ("after", ["[-2]", "[-3]"]), ("seen", ["[-2]", "[-3]"])])
def test_a_peek_samples_the_next_values_and_changes_no_result(uid, values):
    test = StreamTest(lambda numbers: numbers.key_by(str).map(lambda n: -n, "keyed").map(lambda n: [n], "after"))
    test.send(1)
    test._task.samples.peek(pb.Peek(operator=uid, limit=2, wait_ms=60_000))
    test.send(2, 3, 4)
    assert [sample.value for sample in drained(test._task.samples.pending)] == values
    assert test.output() == [[-1], [-2], [-3], [-4]]


def test_sample_of_a_failed_record_outlives_its_attempt(host, kafka, monkeypatch):
    monkeypatch.setenv("HOLDFAST_EXECUTION_RECORD_ERRORS_ACTION", "skip")
    kafka.write("sampled", "thirteen", "14")
    passed = threading.Event()
    env = hf.StreamExecutionEnvironment(host.address)
    env.enable_checkpointing(1000)
    env.from_source(hf.KafkaSource("sampled", {"bootstrap.servers": kafka.address})).map(int).map(lambda _: passed.set()).print()
    with ThreadPoolExecutor() as threads:
        threads.submit(env.execute, "sampled")
        try:
            first = host.stream()
            first.assign(10, "sampled")
            assert passed.wait(DEADLINE)
            first.send(revoke={})
            assert first.samples.get(timeout=DEADLINE).value == "thirteen"
        finally:
            env.stop()


def test_time_goes_to_the_innermost_operator():
    def slow(n):
        test._task.function_times.take(sys._getframe(), time.monotonic() + 10)

    test = StreamTest(lambda numbers: numbers.key_by(str).map(abs, "before").map(slow).map(str, "after"))
    test.send(1)
    assert [share.operator_uid for share in test._task.function_times.shares if share.ms_per_second] == ["slow"]


def test_any_value_can_be_shown():
    class Hostile:
        def __repr__(self):
            raise KeyError("no")

    assert shown(Hostile()) == "(a Hostile that cannot be shown: KeyError: 'no')"
    assert shown(b"\xff\x00") == "(2 bytes, not UTF-8) 0xff00"
    assert shown("\ud800" + "ä" * 1000) == "?" + "ä" * 510 + "..."

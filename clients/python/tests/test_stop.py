"""A program that runs its job in a thread of its own, and ends it from another one."""

import gc
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from host import Host

import holdfast as hf
from holdfast._proto import job_pb2 as job
from holdfast.connectors.kafka import client as kafkaclient
from holdfast.engine.job import execution
from holdfast.engine.slot import slot


@pytest.fixture
def execute():
    """Runs a job in a thread."""
    with ThreadPoolExecutor() as threads:
        yield lambda env: threads.submit(env.execute, "in-thread")


def test_stop_finishes_the_record_in_hand(host, kafka, execute, capsys):
    begun, go_on = threading.Event(), threading.Event()

    def hold(value):
        begun.set()
        go_on.wait(30)
        return value

    kafka.write("in-thread", "a", "b")
    env = hf.StreamExecutionEnvironment(host.address)
    env.enable_checkpointing(1000)
    env.from_source(hf.KafkaSource("in-thread", {"bootstrap.servers": kafka.address})).key_by(str).map(hold).print()
    running = execute(env)
    stream = host.stream()
    stream.assign(10, "in-thread")
    assert begun.wait(30)
    env.stop()
    assert not running.done()
    go_on.set()
    with pytest.raises(hf.StoppedError, match="continues when another process takes over"):
        running.result(30)
    while stream.received.get(timeout=30) is not None:  # until the stream is half-closed
        pass
    assert capsys.readouterr().out.splitlines()[0] == "a"


def test_stopped_job_can_be_executed_again(host, kafka, execute, capsys):
    kafka.write("again", "a")
    env = hf.StreamExecutionEnvironment(host.address)
    env.from_source(hf.KafkaSource("again", {"bootstrap.servers": kafka.address})).print()
    for end in (env.stop, None):
        running = execute(env)
        stream = host.stream()
        stream.assign(10, "again")
        while stream.progress.records < 1:
            stream.heartbeats.get(timeout=30)
        if end is not None:
            end()
            with pytest.raises(hf.StoppedError):
                running.result(30)
    stream.send(job_ended=dict(status=job.JOB_STATUS_FINISHED))
    running.result(30)
    assert capsys.readouterr().out == "a\na\n"


def test_no_thread_of_the_stream_outlives_execute(host, kafka, execute, monkeypatch):
    joined, join = [], threading.Thread.join
    monkeypatch.setattr(threading.Thread, "join", lambda thread, timeout=None: joined.append(thread) or join(thread, 30))
    env = hf.StreamExecutionEnvironment(host.address)
    env.from_source(hf.KafkaSource("ends", {"bootstrap.servers": kafka.address})).print()
    running = execute(env)
    host.stream().send(job_ended=dict(status=job.JOB_STATUS_FINISHED))
    running.result(30)
    assert "holdfast-heartbeat" in [thread.name for thread in joined]
    assert any(not thread.name.startswith("holdfast") for thread in joined), "no thread of gRPC was waited for"
    assert not any(thread.is_alive() for thread in joined)


def test_admin_client_is_closed_before_execute_returns(host, kafka, execute, monkeypatch):
    made, make = [], kafkaclient.AdminClient
    monkeypatch.setattr(kafkaclient, "AdminClient", lambda config: made.append(make(config)) or made[-1])
    # Jobs of earlier tests may still run. This job must count as the last one, and their threads for metadata must not count.
    job_ends = execution._garbage.job_ends
    monkeypatch.setattr(execution._garbage, "job_ends", lambda: job_ends() or True)
    kafka.write("closes", "a")
    env, read, earlier = hf.StreamExecutionEnvironment(host.address), threading.Event(), set(threading.enumerate())
    env.from_source(hf.KafkaSource("closes", {"bootstrap.servers": kafka.address})).map(lambda _: read.set()).print()
    running = execute(env)
    stream = host.stream()
    stream.assign(10, "closes")
    assert read.wait(30)
    stream.send(job_ended=dict(status=job.JOB_STATUS_FINISHED))
    running.result(30)
    left = {thread.name for thread in set(threading.enumerate()) - earlier if thread.name.startswith("holdfast")}
    assert left <= {"holdfast-metadata"}
    with pytest.raises(RuntimeError, match="closed"):
        made[0].poll(0)


def test_slot_whose_user_code_hangs_is_replaced(host, kafka, execute, monkeypatch, capsys):
    monkeypatch.setattr(slot, "STUCK_AFTER", 0.2)
    begun, go_on = threading.Event(), threading.Event()

    def hang(value):
        if not begun.is_set():
            begun.set()
            go_on.wait(60)
        return value

    kafka.write("hangs", "a")
    env = hf.StreamExecutionEnvironment(host.address)
    env.enable_checkpointing(1000)
    env.from_source(hf.KafkaSource("hangs", {"bootstrap.servers": kafka.address})).key_by(str).map(hang).print()
    running = execute(env)
    first = host.stream()
    first.assign(10, "hangs")
    assert begun.wait(30)
    first.send(revoke={})
    second = host.stream()
    assert second.hello.instance_id != first.hello.instance_id and not second.hello.resume.attempt
    second.assign(20, "hangs")
    while second.progress.records < 1:
        second.heartbeats.get(timeout=30)
    go_on.set()
    second.send(job_ended=dict(status=job.JOB_STATUS_FINISHED))
    running.result(30)
    assert capsys.readouterr().out == "a\n"


def test_two_jobs_in_a_process(kafka, execute):
    """One begins after the other and ends after it; both hosts see their own records."""
    before, hosts, running, environments = gc.get_threshold(), [Host(), Host()], [], []
    for n, host in enumerate(hosts):
        kafka.write(f"two-{n}", *"abc"[: n + 1])
        env = hf.StreamExecutionEnvironment(host.address)
        env.from_source(hf.KafkaSource(f"two-{n}", {"bootstrap.servers": kafka.address})).map(str, uid="m").print()
        running.append(execute(env))
        environments.append(env)
        stream = host.stream()
        stream.assign(10, f"two-{n}")
        while stream.progress.records <= n:
            stream.heartbeats.get(timeout=30)
    for env, result, host in zip(environments, running, hosts):
        env.stop()
        with pytest.raises(hf.StoppedError):
            result.result(30)
        host.close()
    assert gc.get_threshold() == before


def test_stop_before_a_node_answers(execute, kafka):
    env = hf.StreamExecutionEnvironment("127.0.0.1:1")
    env.from_source(hf.KafkaSource("in-thread", {"bootstrap.servers": kafka.address})).print()
    running = execute(env)
    env.stop()
    with pytest.raises(hf.StoppedError, match="before a node answered"):
        running.result(30)

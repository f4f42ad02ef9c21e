"""A few rules of docs/internals/protocol.md, against the test operator as a process."""

from host import DEADLINE, Host, Operator, changes

from holdfast._proto import operator_pb2 as pb

CHECKPOINTS = ("--checkpoint-interval", 1000)


def test_checkpoint_has_the_cut(host, kafka, start, request):
    topic = request.node.name
    kafka.write(topic, "a", "b", "a")
    operator = start(*CHECKPOINTS)
    stream = host.stream()
    stream.assign(10, topic)
    stream.answer(a=0, b=5)
    operator.printed("a=1", "b=6", "a=2")
    stream.send(barrier=dict(checkpoint_id=1))
    assert stream.expect("barrier_passed").checkpoint_id == 1
    flush = stream.expect("flush")
    assert (flush.seq, flush.fencing_token, changes(flush)) == (1, 10, {"a": 2, "b": 6})
    ready = stream.expect("checkpoint_ready")
    assert (ready.seq, ready.checkpoint_id, ready.positions[0].next_offset) == (2, 1, 3)
    stream.acknowledge(2)
    stream.send(checkpoint_complete=dict(checkpoint_id=1))


def test_no_checkpoint_has_records_of_a_topic_that_was_created_again(host, kafka, start, request):
    topic = request.node.name
    kafka.create(topic)
    kafka.write(topic, "a")
    operator = start(*CHECKPOINTS)
    stream = host.stream()
    stream.assign(10, topic)
    stream.answer(a=0)
    operator.printed("a=1")
    kafka.delete(topic)
    kafka.create(topic)
    kafka.write(topic, "b", "c")  # librdkafka reads on, with c
    while (kind := (message := stream.received.get(timeout=60)).WhichOneof("message")) != "failed":
        assert kind != "checkpoint_ready", "c would count twice once the gap is accepted"
        if kind == "get":
            stream.answer_absent(message.get)
            stream.send(barrier=dict(checkpoint_id=1))
    assert message.failed.error.metadata["gap"] == "recreated"


def test_checkpoints_continue_while_kafka_is_away(host, fake):
    broker = fake()
    broker.write("t", "a")
    operator = Operator(host, broker, "t", *CHECKPOINTS)
    stream = host.stream()
    stream.assign(10, "t")
    stream.answer(a=0)
    operator.printed("a=1")
    broker.close()
    for checkpoint in 1, 2:
        stream.send(barrier=dict(checkpoint_id=checkpoint))
        while (message := stream.received.get(timeout=DEADLINE)).WhichOneof("message") != "checkpoint_ready":
            pass
        assert message.checkpoint_ready.checkpoint_id == checkpoint
        stream.acknowledge(message.checkpoint_ready.seq)
    operator.close()


def test_without_checkpoints_output_waits_for_the_acknowledgement(host, kafka, start, request):
    topic = request.node.name
    kafka.write(topic, "a")
    operator = start()
    stream = host.stream()
    stream.assign(10, topic, checkpoints=False)
    stream.answer(a=1)
    assert changes(stream.expect("flush")) == {"a": 2}
    assert operator.lines.empty()
    stream.acknowledge(1)
    operator.printed("a=2")


def test_resume_sends_again_what_was_not_acknowledged(host, kafka, start, request):
    topic = request.node.name
    kafka.write(topic, "a")
    operator = start(*CHECKPOINTS)
    stream = host.stream()
    stream.assign(10, topic)
    stream.answer(a=0)
    operator.printed("a=1")
    stream.send(barrier=dict(checkpoint_id=1))
    stream.expect("barrier_passed")
    stream.expect("flush")
    stream.expect("checkpoint_ready")
    stream.end()
    stream = host.stream()
    assert stream.hello.resume.attempt == 10
    stream.token = 11
    stream.send(resume=dict(attempt=10, last_seq=1))
    ready = stream.expect("checkpoint_ready")
    assert (ready.seq, ready.fencing_token) == (2, 11)


def test_fenced_of_another_attempt_drops_everything(host, kafka, start, request):
    topic = request.node.name
    kafka.write(topic, "a")
    operator = start(*CHECKPOINTS)
    stream = host.stream()
    stream.assign(10, topic)
    stream.answer(a=0)
    operator.printed("a=1")
    stream.send(fenced=dict(fencing_token=20, attempt=20))
    stream.assign(30, topic)
    stream.answer(a=7)
    operator.printed("a=8")


def test_bounded_source_finishes_behind_a_last_checkpoint(host, kafka, start, request):
    topic = request.node.name
    kafka.write(topic, "a", "b")
    operator = start(*CHECKPOINTS, "--bounded")
    stream = host.stream()
    stream.send(discover_splits=dict(operator_uid="source", resolve_offsets=True, request_id=3))
    found = stream.expect("splits_found")
    split = next(split for split in found.splits if split.partition == 0)
    assert (found.request_id, split.start_offset, split.stop_offset) == (3, 0, 2)
    stream.assign(10, topic, stop=2)
    stream.answer(a=0, b=0)
    operator.printed("a=1", "b=1")
    assert stream.expect("end_of_input").after_checkpoint_id == 0
    stream.send(barrier=dict(checkpoint_id=1))
    while (message := stream.received.get(timeout=60)).WhichOneof("message") != "checkpoint_ready":
        pass
    stream.acknowledge(message.checkpoint_ready.seq)
    stream.send(checkpoint_complete=dict(checkpoint_id=1))
    finished = stream.expect("finished")
    assert finished.positions[0].next_offset == 2
    stream.acknowledge(finished.seq)
    stream.send(job_ended=dict(status="JOB_STATUS_FINISHED"))
    assert operator.process.wait(60) == 0


def test_user_code_that_fails_fails_the_attempt(host, kafka, start, request, tmp_path):
    topic = request.node.name
    kafka.write(topic, "fail:x")
    operator = start(*CHECKPOINTS, "--control", tmp_path)
    stream = host.stream()
    stream.assign(10, topic)
    stream.answer(**{"fail:x": 0})
    failed = stream.expect("failed")
    assert "RuntimeError: x" in failed.error.message and "obey" in failed.error.metadata["stack"]
    stream.assign(20, topic)
    stream.answer(**{"fail:x": 0})
    operator.printed("fail:x=1")


def test_heartbeats_go_on_while_user_code_runs(host, kafka, start, request, tmp_path):
    topic = request.node.name
    kafka.write(topic, "hold:x")
    operator = start(*CHECKPOINTS, "--control", tmp_path)
    stream = host.stream()
    stream.assign(10, topic)
    stream.answer(**{"hold:x": 0})
    before = stream.heartbeats.get(timeout=60)
    while not (tmp_path / "x.held").exists() or stream.heartbeats.get(timeout=60) < before + 5:
        pass
    (tmp_path / "x.go").touch()
    operator.printed("hold:x=1")


def test_heartbeats_say_how_far_the_source_is_read(host, kafka, start, request, tmp_path):
    topic = request.node.name
    kafka.write(topic, "a", "hold:x")
    start(*CHECKPOINTS, "--control", tmp_path)
    stream = host.stream()
    stream.assign(10, topic)
    stream.answer(**{"a": 0, "hold:x": 0})
    while not (tmp_path / "x.held").exists():
        stream.heartbeats.get(timeout=60)
    kafka.write(topic, "a", "a")
    while stream.progress.records + stream.progress.lag != 4:
        stream.heartbeats.get(timeout=60)
    (tmp_path / "x.go").touch()
    while (stream.progress.attempt, stream.progress.records, stream.progress.lag) != (10, 4, 0) or not stream.progress.times.idle_ms:
        stream.heartbeats.get(timeout=60)


def test_exactly_once_output_goes_before_the_cut(host, kafka, start, request):
    topic = request.node.name
    kafka.write(topic, "a", "a")  # of one key, so that there is one Get however the records are read
    operator = start(*CHECKPOINTS, "--sink", "exactly-once", "--output-topic", "out")
    stream = host.stream()
    stream.assign(10, topic, sinks=[dict(operator_uid="sink", id=4)])
    stream.answer(a=0)
    operator.printed("a=1", "a=2")
    stream.send(barrier=dict(checkpoint_id=1))
    values, seqs = b"", []
    while (message := stream.received.get(timeout=60)).WhichOneof("message") == "sink_output":
        seqs.append(message.sink_output.output_seq)
        values += message.sink_output.batch.values
    assert (message.WhichOneof("message"), values, seqs[0]) == ("barrier_passed", b"a=1a=2", 1)
    stream.end()
    assert host.stream().hello.resume.attempt == 0  # the attempt ended with its stream


def test_at_least_once_output_is_written_before_the_checkpoint(host, kafka, start, request):
    topic = request.node.name
    kafka.write(topic, "a", "b")
    operator = start(*CHECKPOINTS, "--sink", "at-least-once", "--output-topic", f"{topic}-out")
    stream = host.stream()
    stream.assign(10, topic)
    stream.answer(a=0, b=0)
    operator.printed("a=1", "b=1")
    stream.send(barrier=dict(checkpoint_id=1))
    stream.expect("barrier_passed")
    stream.expect("flush")
    stream.expect("checkpoint_ready")
    assert {(record.key(), record.value()) for record in kafka.read(f"{topic}-out", 2)} == {(b"a", b"a=1"), (b"b", b"b=1")}


def test_stop_finishes_the_record_in_hand(host, kafka, start, request, tmp_path):
    topic = request.node.name
    kafka.write(topic, "hold:x")
    operator = start(*CHECKPOINTS, "--control", tmp_path)
    stream = host.stream()
    stream.assign(10, topic)
    stream.answer(**{"hold:x": 0})
    while not (tmp_path / "x.held").exists():
        stream.heartbeats.get(timeout=60)
    kafka.write(topic, "a")
    operator.process.terminate()
    (tmp_path / "x.go").touch()
    assert operator.process.wait(60) == 1
    operator.printed("hold:x=1")


def test_moves_only_to_a_node_that_answers(host, kafka, start, request):
    topic, other = request.node.name, Host()
    kafka.write(topic, "a")
    operator = start(*CHECKPOINTS)
    stream = host.stream()
    assert stream.hello.accepts_moves
    stream.assign(10, topic)
    stream.send(go_away=pb.GoAway(address="127.0.0.1:1", may_stay=True))
    stream.answer(a=0)
    operator.printed("a=1")
    stream.send(go_away=pb.GoAway(address=other.address, may_stay=True))
    assert other.stream().hello.resume.attempt == 10
    other.close()


def test_agent_that_comes_late_is_told_of_the_slot(host, start, tmp_path):
    socket = f"unix://{tmp_path}/socket"
    start(*CHECKPOINTS, HOLDFAST_ADDRESS=f"{socket},{host.address}")
    hello = host.stream().hello
    agent = Host(socket)
    assert agent.stream().hello == pb.Hello(protocol_version=1, job_id=hello.job_id, instance_id=hello.instance_id)
    agent.close()

"""A host that a test scripts, message by message, for a few rules only: the conformance kit has the rest."""

import os
import pathlib
import queue
import subprocess
import sys
import threading
from concurrent import futures

import grpc

from holdfast._proto import job_pb2 as job
from holdfast._proto import operator_pb2 as pb
from holdfast._proto import status_pb2

OPERATOR = pathlib.Path(__file__).parent / "testoperator.py"
DEADLINE = 60  # s for what has to happen


class Host:
    """A node that knows nothing: the test says what it answers."""

    def __init__(self, socket=""):
        self.submitted, self.streams, self.all = queue.Queue(), queue.Queue(), []
        self.refusals = []  # of the next submissions: a reason and its metadata
        self.description, self.answer = job.JobDescription(), job.SubmitResponse(job_id="0" * 32)
        self.attached, self.wanted = queue.Queue(), job.AttachResponse()  # requests, and the answer to them
        self.resumed = []  # the jobs
        self.server = grpc.server(futures.ThreadPoolExecutor(16))
        submit = grpc.unary_unary_rpc_method_handler(
            self._submit, job.SubmitRequest.FromString, job.SubmitResponse.SerializeToString
        )
        describe = grpc.unary_unary_rpc_method_handler(
            self._describe, job.DescribeRequest.FromString, job.DescribeResponse.SerializeToString,
        )
        attach = grpc.unary_unary_rpc_method_handler(
            self._attach, job.AttachRequest.FromString, job.AttachResponse.SerializeToString
        )
        resume = grpc.unary_unary_rpc_method_handler(
            self._resume, job.ResumeRequest.FromString, job.ResumeResponse.SerializeToString
        )
        run = grpc.stream_stream_rpc_method_handler(
            self._run, pb.OperatorMessage.FromString, pb.HostMessage.SerializeToString
        )
        self.server.add_generic_rpc_handlers([
            grpc.method_handlers_generic_handler(
                "holdfast.v1.JobService", {"Submit": submit, "Describe": describe, "Attach": attach, "Resume": resume}
            ),
            grpc.method_handlers_generic_handler("holdfast.v1.OperatorService", {"Run": run}),
        ])
        self.address = f"127.0.0.1:{self.server.add_insecure_port('127.0.0.1:0')}"
        if socket:
            self.server.add_insecure_port(socket)
        self.server.start()

    def _describe(self, _request, context):
        """None: there is no such job."""
        if self.description is None:
            context.abort(grpc.StatusCode.NOT_FOUND, "no such job")
        return job.DescribeResponse(job=self.description)

    def _resume(self, request, _context):
        self.resumed.append(request.job)
        return job.ResumeResponse()

    def _attach(self, request, _context):
        self.attached.put(request)
        return self.wanted

    def _submit(self, request, context):
        self.submitted.put(request)
        if self.refusals:
            reason, metadata = self.refusals.pop(0)
            refuse(context, reason, **metadata)
        return self.answer

    def _run(self, messages, context):
        stream = HostStream()
        threading.Thread(target=stream.read, args=(messages,), daemon=True).start()
        self.all.append(stream)
        self.streams.put(stream)
        yield from iter(stream.outgoing.get, None)
        if stream.refusal:
            reason, metadata = stream.refusal
            refuse(context, reason, **metadata)

    def stream(self, **welcome):
        """The next stream, with its Hello, welcomed."""
        stream = self.streams.get(timeout=DEADLINE)
        stream.hello = stream.expect("hello")
        stream.send(welcome=dict(session_id="s", heartbeat_interval_ms=100, session_timeout_ms=DEADLINE * 1000) | welcome)
        return stream

    def close(self):
        for stream in self.all:
            stream.end()
        self.server.stop(0)


def refuse(context, reason, code=14, **metadata):
    """Ends a call, by default as UNAVAILABLE."""
    info = status_pb2.ErrorInfo(reason=reason, domain="holdfast", metadata=metadata)
    status = status_pb2.Status(code=code, message="from the test")
    status.details.add(type_url="type.googleapis.com/google.rpc.ErrorInfo", value=info.SerializeToString())
    context.set_trailing_metadata([("grpc-status-details-bin", status.SerializeToString())])
    context.abort(next(known for known in grpc.StatusCode if known.value[0] == code), "from the test")


def only_asks_for_discovery(times):
    """Most tests assign only some of a topic's partitions. The client may report the others at any moment."""
    return times == pb.SourceTimes(fencing_token=times.fencing_token, splits_added=True)


class HostStream:
    """The host's side of a stream. Heartbeats are answered by themselves."""

    def __init__(self):
        self.outgoing, self.received, self.heartbeats, self.token = queue.SimpleQueue(), queue.Queue(), queue.Queue(), 0
        self.early_output = []
        self.samples = queue.Queue()
        self.refusal = None  # a reason and its metadata, for the end of the stream
        self.in_hand, self.progress = [], pb.SourceProgress()  # offsets of each heartbeat, and what the newest one says

    def read(self, messages):
        count = 0
        try:
            for message in messages:
                if message.HasField("heartbeat"):
                    self.in_hand.append(message.heartbeat.in_hand.offset if message.heartbeat.HasField("in_hand") else None)
                    self.send(heartbeat_echo=dict(sequence=message.heartbeat.sequence))
                    self.progress = message.heartbeat.source
                    for sample in message.heartbeat.samples:
                        self.samples.put(sample)
                    self.heartbeats.put(count := count + 1)
                elif not only_asks_for_discovery(message.source_times):
                    self.received.put(message)
        except grpc.RpcError:
            pass
        self.received.put(None)

    def send(self, **message):
        for body in message.values():
            if isinstance(body, dict) and next(iter(message)) not in ("welcome", "heartbeat_echo", "job_ended", "discover_splits"):
                body.setdefault("fencing_token", self.token)
        self.outgoing.put(pb.HostMessage(**message))

    def expect(self, kind):
        """Returns the next message. A slow client sends an input's output before it reports the input, so that output waits."""
        if kind == "sink_output" and self.early_output:
            return self.early_output.pop(0)
        message = self.received.get(timeout=DEADLINE)
        while kind == "input_processed" and message and message.HasField("sink_output"):
            self.early_output.append(message.sink_output)
            message = self.received.get(timeout=DEADLINE)
        early_times = []  # it may also report the times of records before it sends their output
        while kind == "sink_output" and message and message.HasField("source_times"):
            early_times.append(message)
            message = self.received.get(timeout=DEADLINE)
        with self.received.mutex:
            self.received.queue.extendleft(reversed(early_times))
        got = message.WhichOneof("message") if message else "the end"
        assert got == kind, f"{got} came, and {kind} was expected: {message}"
        return getattr(message, kind)

    def end(self):
        self.outgoing.put(None)

    def assign(self, token, topic, start=0, stop=None, checkpoints=True, partitions=1, **more):
        """Gives the one subtask of the test operator, from an offset."""
        self.token = token
        self.send(assign=dict(
            attempt=token, operator_uid="source", parallelism=1, max_parallelism=128, key_group_end=128,
            splits=[dict(topic=topic, partition=n, start_offset=start, stop_offset=stop) for n in range(partitions)],
            checkpoints_enabled=checkpoints,
            state_ids=[dict(operator_uid="counter", state_name="count", id=7)], **more,
        ))

    def answer(self, **counts):
        """Answers Gets until each of the keys was asked for, with their counts, 0 for none."""
        while counts:
            get = self.expect("get")
            (section,) = get.sections
            values = [counts.pop(key.decode()) for key in cut(section.key_lengths, section.keys)]
            self.send(values=dict(request_id=get.request_id, last=True, sections=[dict(
                state_id=7, found=bytes(bool(value) for value in values), value_lengths=[8 * bool(value) for value in values],
                values=b"".join(value.to_bytes(8, "little") for value in values if value),
            )]))

    def answer_absent(self, get):
        """No key has a value."""
        self.send(values=dict(request_id=get.request_id, last=True, sections=[
            dict(section=i, state_id=7, found=bytes(len(section.key_lengths)), value_lengths=[0] * len(section.key_lengths))
            for i, section in enumerate(get.sections)
        ]))

    def acknowledge(self, seq):
        self.send(flush_ack=dict(through_seq=seq))


def cut(lengths, data):
    cells, at = [], 0
    for length in lengths:
        cells.append(data[at : at + length])
        at += length
    return cells


def changes(flush):
    """What a Flush of the state count does: a number for each key."""
    found = {}
    for section in flush.sections:
        for key, value in zip(cut(section.key_lengths, section.keys), cut(section.value_lengths, section.values)):
            found[key.decode()] = int.from_bytes(value, "little")
    return found


class Operator:
    """The test operator as a process."""

    def __init__(self, host, kafka, topic, *flags, **environment):
        command = [sys.executable, str(OPERATOR), "--bootstrap-servers", kafka.address, "--topic", topic, *map(str, flags)]
        environment = os.environ | {"HOLDFAST_ADDRESS": host.address} | environment
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=sys.stderr, text=True, env=environment)
        self.lines = queue.Queue()
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        for line in self.process.stdout:
            self.lines.put(line.rstrip("\n"))

    def printed(self, *lines):
        assert [self.lines.get(timeout=DEADLINE) for _ in lines] == list(lines)

    def close(self):
        self.process.kill()
        self.process.wait()

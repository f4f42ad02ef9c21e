"""A slot stands by, and runs each attempt that it is assigned (docs/internals/protocol.md, 2)."""

from __future__ import annotations

import dataclasses
import threading
import time
import uuid
from collections import deque
from typing import Any

from holdfast._proto import cluster_pb2 as cluster
from holdfast._proto import error_pb2 as errors
from holdfast._proto import operator_pb2 as pb
from holdfast._proto import probe_pb2 as probe
from holdfast.engine.probe.functiontimes import FunctionTimes
from holdfast.engine.probe.loglines import LogLines
from holdfast.engine.probe.readiness import Readiness
from holdfast.engine.probe.samples import MAX_PENDING, drained
from holdfast.engine.records.failures import failed
from holdfast.engine.transport.nodes import Nodes
from holdfast.engine.transport.session import Inbox, Session, Stream

from .attempt import Attempt, Program
from .headstart import HeadStart

LIMITS = cluster.Limits(
    message_bytes=4 << 20, key_bytes=4 << 10, value_bytes=128 << 10, flush_bytes=192 << 10, flushes_in_flight=64,
    flush_bytes_in_flight=8 << 20, get_keys=65536, operator_state_bytes=128 << 10, outputs_in_flight=32,
)

STUCK_AFTER = 10.0  # a slot is stuck if user code runs this many seconds after its attempt ended
PEEK_EVERY = 0.1  # seconds between sending samples while a user peeks


@dataclasses.dataclass(frozen=True)
class Config:
    """The configuration that the slots of a process share."""

    hello: pb.Hello
    nodes: Nodes
    program: Program
    readiness: Readiness
    log_lines: LogLines = dataclasses.field(default_factory=LogLines)
    head_start: HeadStart = dataclasses.field(default_factory=HeadStart)


class Slot:
    """One slot. `run` is called once, in a separate thread, which also runs the user code."""

    def __init__(self, config: Config) -> None:
        hello = pb.Hello()
        hello.CopyFrom(config.hello)
        hello.instance_id = uuid.uuid4().hex
        self.program, self.log, self.inbox, self.limits = config.program, config.program.log, Inbox(), LIMITS
        self.session = Session(hello, config.nodes, self.program.sources, self.inbox.put, self.log)
        self.ended: pb.JobEnded | None = None
        self.fatal: BaseException | None = None
        self.stopping = self.left = False
        self.next: tuple[Stream, Any] | None = None
        self._finished, self._failed = 0, (0, pb.Failed())
        self._readers: list[threading.Thread] = []
        self.busy = False  # the slot has an attempt
        self.looks_at_sizes = False  # an attempt found an oversized value, but not the record that caused it
        self._attempt: Attempt | None = None
        self._samples: deque[probe.RecordSample] = deque(maxlen=MAX_PENDING)  # an attempt may end before the next heartbeat
        self.session.progress, self.session.report, self.session.peek = self._progress, self._report, self._peek
        self._readiness, self._log_lines = config.readiness, config.log_lines
        self.head_start = config.head_start

    def stop(self) -> None:
        """Ends the slot after the current record. Any thread may call this method."""
        self.stopping = True
        self.inbox.put(None, "stop")

    def stuck(self) -> bool:
        """Reports whether user code has not returned although its attempt has ended. A new slot must then replace this one."""
        return self.inbox.ignored() > STUCK_AFTER

    def leave(self) -> None:
        """Abandons a stuck slot. Its thread keeps running until the user code returns."""
        self.left = self.stopping = True
        self.session.close()

    def run(self) -> None:
        self.session.thread.start()
        try:
            while not (self.stopping or self.ended or self.fatal):
                if self.next is not None:
                    (stream, (assign, restored)), self.next = self.next, None
                    self._run(Attempt(self, stream, assign, restored))
                    continue
                self.inbox.wake.clear()
                while self.inbox.events and self.next is None:
                    self.handle(*self.inbox.events.popleft())
                if self.next is None and not (self.stopping or self.ended or self.fatal):
                    self.inbox.wake.wait()
        except BaseException as error:  # a bug: the program must not wait for this slot forever
            self.fatal = error
        self.session.close()
        for reader in self._readers:
            reader.join(5)

    def _run(self, attempt: Attempt) -> None:
        attempt.task.samples.pending = self._samples
        self.busy, self._attempt = True, attempt
        self._readiness.began()
        attempt.run()
        self.busy, self._attempt, self.session.in_hand = False, None, None
        self._readers = [reader for reader in (*self._readers, attempt.poller) if reader.is_alive()]

    def _progress(self) -> pb.SourceProgress | None:
        attempt = self._attempt
        return None if attempt is None else attempt.progress()

    def function_times(self) -> FunctionTimes | None:
        """Returns the times of the current attempt. Any thread may call this method."""
        attempt = self._attempt
        return None if attempt is None else attempt.task.function_times

    def _report(self, beat: pb.Heartbeat) -> None:
        """Adds the reports defined in section 18 of the protocol to a heartbeat."""
        beat.log_lines.extend(self._log_lines.take())
        beat.samples.extend(drained(self._samples))
        attempt = self._attempt
        if attempt is not None and attempt.id == beat.source.attempt:
            beat.source.functions.extend(attempt.task.function_times.shares)
            beat.source.metrics.extend(attempt.task.metrics.proto())
            beat.source.metrics_truncated = attempt.task.metrics.truncated

    def _peek(self, stream: Stream, ask: pb.Peek) -> None:
        """Opens the taps of an operator, and sends the samples without waiting for the next regular heartbeat (18.4)."""
        attempt, until = self._attempt, time.monotonic() + ask.wait_ms / 1000
        if attempt is not None:
            attempt.task.samples.peek(ask)
            threading.Thread(target=self._send_samples, args=(stream, attempt, until), name="holdfast-peek", daemon=True).start()

    def _send_samples(self, stream: Stream, attempt: Attempt, until: float) -> None:
        while attempt is self._attempt and time.monotonic() < until and not stream.ended.wait(PEEK_EVERY):
            if self._samples:
                self.send_reports(stream)

    def send_reports(self, stream: Stream) -> None:
        """Sends the samples and log lines at once."""
        self.session.beat(stream)

    def handle(self, stream: Stream | None, kind: str, body: Any) -> None:
        """Handles a message that does not concern an attempt."""
        if kind == "fatal":
            self.fatal = body
        elif kind == "job_ended":
            self.ended = body
        elif kind == "welcome":
            self.limits = with_defaults(body.limits)
        elif kind == "assign" and stream is not None:
            self.next = stream, body
        elif kind == "resume" and stream is not None and body.attempt != self._finished:
            self._refuse(stream, body)

    def announce(self, stream: Stream, record: pb.RecordPlace | None) -> int:
        """Sends a heartbeat that says which record the attempt takes next, and returns the heartbeat's number."""
        self.session.in_hand = record
        return self.session.beat(stream)

    def finished(self, attempt: int) -> None:
        """Called when the host has acknowledged an attempt's Finished."""
        self._finished = attempt
        self.session.release(attempt)

    def failed(self, attempt: int, message: pb.Failed) -> None:
        """Called when an attempt has sent Failed."""
        self._failed = attempt, message
        self._readiness.failed()
        self.session.release(attempt)

    def _refuse(self, stream: Stream, resume: pb.Resume) -> None:
        """Answers a resume for an attempt that has already ended. Otherwise the host would wait for an attempt that nobody runs.
        """
        self.session.release(resume.attempt)
        attempt, answer = self._failed
        if attempt != resume.attempt:
            answer = failed(
                pb.FAILURE_CLASS_INTERNAL, errors.ERROR_REASON_INTERNAL, "the attempt had already ended when the host resumed it"
            )
        answer.fencing_token = resume.fencing_token
        stream.send(pb.OperatorMessage(failed=answer))


def with_defaults(told: cluster.Limits) -> cluster.Limits:
    """Returns the limits of a host, with defaults for the limits that the host omits."""
    limits = cluster.Limits()
    limits.CopyFrom(LIMITS)
    limits.MergeFrom(told)  # 0 is not merged
    return limits

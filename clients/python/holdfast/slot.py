"""A slot: it stands by, and runs what it is assigned (docs/protocol.md, 2)."""

from __future__ import annotations

import dataclasses
import threading
import uuid
from typing import Any

from ._proto import cluster_pb2 as cluster
from ._proto import error_pb2 as errors
from ._proto import operator_pb2 as pb
from .attempt import Attempt, Program
from .failures import failed
from .nodes import Nodes
from .readiness import Readiness
from .session import Inbox, Session, Stream

LIMITS = cluster.Limits(
    message_bytes=4 << 20, key_bytes=4 << 10, value_bytes=128 << 10, flush_bytes=192 << 10, flushes_in_flight=64,
    flush_bytes_in_flight=8 << 20, get_keys=65536, operator_state_bytes=128 << 10, outputs_in_flight=32,
)

STUCK_AFTER = 10.0  # s that user code may take after its attempt has ended


@dataclasses.dataclass(frozen=True)
class Config:
    """What the slots of a process share."""

    hello: pb.Hello
    nodes: Nodes
    program: Program
    readiness: Readiness


class Slot:
    """One slot. `run` is called once, in a thread of its own: user code runs there."""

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
        self.busy = self.divides = False  # it has an attempt; lists and maps may be large
        self.looks_at_sizes = False  # an attempt found a value that is too large, and not its record
        self._attempt: Attempt | None = None
        self.session.progress = self._progress
        self._readiness = config.readiness

    def stop(self) -> None:
        """Ends the slot after the current record. Any thread may call it."""
        self.stopping = True
        self.inbox.put(None, "stop")

    def stuck(self) -> bool:
        """Whether user code does not return although its attempt has ended. Another slot is to take the place of this one."""
        return self.inbox.ignored() > STUCK_AFTER

    def leave(self) -> None:
        """Gives up a slot that is stuck. Its thread stays, and ends when user code does."""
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
        except BaseException as error:  # a bug: the program must not wait for this slot for ever
            self.fatal = error
        self.session.close()
        for reader in self._readers:
            reader.join(5)

    def _run(self, attempt: Attempt) -> None:
        self.busy, self._attempt = True, attempt
        self._readiness.began()
        attempt.run()
        self.busy, self._attempt, self.session.in_hand = False, None, None
        self._readers = [reader for reader in (*self._readers, attempt.poller) if reader.is_alive()]

    def _progress(self) -> pb.SourceProgress | None:
        attempt = self._attempt
        return None if attempt is None else attempt.progress()

    def handle(self, stream: Stream | None, kind: str, body: Any) -> None:
        """Takes what is no matter of an attempt."""
        if kind == "fatal":
            self.fatal = body
        elif kind == "job_ended":
            self.ended = body
        elif kind == "welcome":
            self.limits, self.divides = with_defaults(body.limits), body.divides
        elif kind == "assign" and stream is not None:
            self.next = stream, body
        elif kind == "resume" and stream is not None and body.attempt != self._finished:
            self._refuse(stream, body)

    def announce(self, stream: Stream, record: pb.RecordPlace | None) -> int:
        """Sends a heartbeat that says which record the attempt takes next, and returns its number."""
        self.session.in_hand = record
        return self.session.beat(stream)

    def finished(self, attempt: int) -> None:
        """An attempt has said Finished, and that was acknowledged."""
        self._finished = attempt
        self.session.release(attempt)

    def failed(self, attempt: int, message: pb.Failed) -> None:
        """An attempt has said Failed."""
        self._failed = attempt, message
        self._readiness.failed()
        self.session.release(attempt)

    def _refuse(self, stream: Stream, resume: pb.Resume) -> None:
        """Answers a resume that crossed the end of its attempt, or the host would wait for what nobody runs."""
        self.session.release(resume.attempt)
        attempt, answer = self._failed
        if attempt != resume.attempt:
            answer = failed(pb.FAILURE_CLASS_INTERNAL, errors.ERROR_REASON_INTERNAL, "the attempt had ended when its resume came")
        answer.fencing_token = resume.fencing_token
        stream.send(pb.OperatorMessage(failed=answer))


def with_defaults(told: cluster.Limits) -> cluster.Limits:
    """The limits of a host, and the defaults where it says nothing."""
    limits = cluster.Limits()
    limits.CopyFrom(LIMITS)
    limits.MergeFrom(told)  # 0 is not merged
    return limits

"""Records that other subtasks have emitted (docs/internals/protocol.md, 14). They replace a source's records as a chain's
input."""

from __future__ import annotations

import threading
from collections.abc import Callable
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.chain.task import Task
from holdfast.engine.reading.poller import SLOW, Batch
from holdfast.engine.transport.session import Inbox, Link


class Inputs(threading.Thread):
    """Replaces the Poller in a chain without a source. The stream delivers the records into the inbox, so this thread's only job
    is to notice when processing is slow."""

    def __init__(self, task: Task, link: Link, inbox: Inbox) -> None:
        super().__init__(name="holdfast-inputs", daemon=True)
        self._task, self._link, self._inbox = task, link, inbox
        self._stopped, self._has_input = threading.Event(), threading.Event()
        self.processing = False
        self._seq, self._next, self._count = 0, 0, 0  # the newest input, and how many of its records are processed

    def run(self) -> None:
        seen = 0
        while not self._stopped.wait(SLOW):
            if self.processing and self._seq == seen and not self._inbox.events:
                self._inbox.put(None, "slow")
            self._has_input.clear()
            if self._seq == seen and self._next >= self._count and not (self.processing or self._stopped.is_set()):
                self._has_input.wait()
            seen = self._seq

    def take(self) -> Batch | None:
        """Returns the next input. Inputs of an attempt that has ended are dropped, and inputs of a future attempt are held until
        that attempt starts.
        """
        inputs, token = self._inbox.inputs, self._link.token
        while inputs and inputs[0].fencing_token <= token:
            body = inputs.popleft()
            if body.fencing_token == token and isinstance(body, pb.Watermark):
                return Batch(watermark=body)
            if body.fencing_token == token:
                records = self._task.enter(body) if body.batch.value_lengths else []
                self._seq, self._next, self._count = body.input_seq, 0, len(records)
                self._has_input.set()
                return Batch(records, last=body.last)
        return None

    def advance(self, records: list[Any]) -> None:
        self._next += len(records)

    def reach(self, batch: Batch) -> None:
        """Called after a whole input is processed, and its output is sent or queued."""
        self._link.send(pb.OperatorMessage(input_processed=pb.InputProcessed(through_input_seq=self._seq)))

    def place(self) -> dict[str, int]:
        """Returns the position of the first record that would follow a cut made now (14.5)."""
        if self._next < self._count:
            return {"input_seq": self._seq, "input_record": self._next}
        return {"input_seq": self._seq + 1}

    def resolved(self) -> bool:
        return True

    def add(self, splits: Any) -> None:
        """Does nothing, because a chain without a source has no splits."""

    def commit(self, positions: list[job.Position]) -> None:
        pass

    def positions_now(self) -> list[job.Position]:
        return []

    def confirm(self, positions: list[job.Position]) -> Callable[[], bool]:
        return lambda: True

    def lag(self) -> int | None:
        return None

    def activity(self) -> str:
        return ""

    def stop(self) -> None:
        self._stopped.set()
        self._has_input.set()

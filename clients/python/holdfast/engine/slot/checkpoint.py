"""An attempt's handling of checkpoints, including the last one at the end of its input
(docs/internals/protocol.md, 6 and 8.2)."""

from __future__ import annotations

import logging
from collections import deque
from collections.abc import Callable
from typing import Any, NamedTuple

from holdfast._proto import error_pb2 as errors
from holdfast._proto import job_pb2 as job
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.chain.operators import seen_key_types
from holdfast.engine.chain.task import Task
from holdfast.engine.reading.poller import Poller
from holdfast.engine.records.failures import failed, fitted, stack
from holdfast.engine.transport.sendwindow import Window
from holdfast.engine.transport.session import Link
from holdfast.engine.transport.sinks import Output
from holdfast.errors import TooLargeError

from .inputs import Inputs

Marks = list[tuple[Output, int]]


class Seal(NamedTuple):
    """A checkpoint that has been cut, but whose state changes are not all flushed yet."""

    checkpoint: int
    positions: list[job.Position]
    snapshot: dict[str, Any]  # operator_states or declined, key_types and totals
    marks: Marks  # the output that must be safe
    confirmed: Callable[[], bool]  # reports whether the positions belong to the topics that they name


class Checkpoints:
    """The checkpoints of an attempt. Like the attempt, this object belongs to the processing thread."""

    def __init__(
        self, assign: pb.Assign, link: Link, window: Window, task: Task, poller: Poller | Inputs, log: logging.Logger
    ) -> None:
        self._link, self._window, self._task, self._poller, self._log = link, window, task, poller, log
        self.enabled = assign.checkpoints_enabled
        self.seal: Seal | None = None
        self.halted = 0  # processing is halted until this checkpoint completes or is aborted
        self.completed = assign.latest_completed_id
        self._last_barrier = 0
        self._waiting: pb.Barrier | None = None
        self._commits: deque[tuple[int, list[job.Position]]] = deque()
        self._end_after: int | None = None  # the newest checkpoint before the end of the input
        self.tell_time: Callable[[], None] = lambda: None  # reports the source's event-time progress before the cut
        self.time_ended: Callable[[], bool] = lambda: True  # a source's cut with DRAIN waits until this returns True

    def barrier(self, barrier: pb.Barrier) -> None:
        """Makes the cut, or records that the cut has to wait. A cut may wait for positions or, in a job without checkpoints, for
        output (6.11).
        """
        if barrier.checkpoint_id <= self._last_barrier:
            return
        if self.enabled and self._poller.resolved() and (barrier.then != job.BARRIER_THEN_DRAIN or self.time_ended()):
            self.begin(barrier)
        else:
            self._waiting = barrier

    def waiting(self) -> pb.Barrier | None:
        """Returns the barrier whose cut waits for earlier output, if any."""
        return None if self._waiting is None or not self._poller.resolved() or self.drains() else self._waiting

    def drains(self) -> bool:
        """Reports whether a cut is waiting for the final watermark. No record is processed during the wait (15.4)."""
        return self._waiting is not None and self._waiting.then == job.BARRIER_THEN_DRAIN and not self.time_ended()

    def begin(self, barrier: pb.Barrier) -> None:
        """Makes the cut between two records (6.1), and sends the output of the earlier records."""
        task, n, self._waiting = self._task, barrier.checkpoint_id, None
        snapshot = self.snapshot(n) | {"key_types": seen_key_types(operator for operator, _ in task.functions)}
        snapshot["totals"] = task.totals.proto()
        for output in task.outputs:
            output.write(output.take())
        ends = barrier.then > job.BARRIER_THEN_CONTINUE
        changes, positions = task.copy.take(), self._poller.positions_now()
        self.seal = Seal(n, positions, snapshot, self.mark(everything=ends), self._poller.confirm(positions))
        self._last_barrier, self.halted = n, n if ends else 0
        task.next_checkpoint = n + 1
        self.tell_time()
        task.published.send()  # the order of messages on the stream also defines the output's cut (12.2)
        passed = pb.BarrierPassed(checkpoint_id=n, ended_through_ms=task.time.ended_through(), **self._poller.place())
        self._link.send(pb.OperatorMessage(barrier_passed=passed))
        self._window.add(changes)

    def snapshot(self, checkpoint: int) -> dict[str, Any]:
        """Returns the current operator state, or the reason why it cannot be taken (6.9, 6.10)."""
        try:
            states = self._task.snapshot(checkpoint)
            size, limit = sum(len(state.content) for state in states), self._window.limits.operator_state_bytes
            if size > limit:
                raise TooLargeError(
                    f"the operator state of a subtask has {size} bytes, but at most {limit} are allowed: keep less, or move "
                    "data that grows to keyed state (the state backend memory allows the least)"
                )
        except Exception as error:
            self._log.warning("checkpoint %d has no operator state: %s", checkpoint, error)
            large = isinstance(error, TooLargeError)
            reason = errors.ERROR_REASON_STATE_TOO_LARGE if large else errors.ERROR_REASON_USER_CODE
            where = {} if large else {"stack": stack(error.__cause__ or error)}
            report = failed(pb.FAILURE_CLASS_USER, reason, str(error), where)
            return {"declined": fitted(report, self._window.limits.message_bytes // 2).error}  # positions need room too
        return {"operator_states": states}

    def ready(self) -> bool:
        """Sends CheckpointReady after the last flush of the seal, once the earlier output is safe and the positions are confirmed
        (6.2).
        """
        seal = self.seal
        if seal is None:
            return True
        if not (is_safe(seal.marks) and seal.confirmed()):
            return False
        body = pb.CheckpointReady(checkpoint_id=seal.checkpoint, positions=self.cut(seal), **seal.snapshot)
        size = body.ByteSize()
        if not self._window.has_room(size):
            return False
        self.seal = None
        self._window.push("checkpoint_ready", body, size)
        self._commits.append((seal.checkpoint, seal.positions))
        return True

    def cut(self, seal: Seal) -> list[job.Position]:
        """Returns the positions at the barrier, however many records were processed since."""
        return seal.positions

    def complete(self, n: int) -> None:
        """Commits the positions of a completed checkpoint for display (6.7)."""
        self.completed = max(self.completed, n)
        while self._commits and self._commits[0][0] <= n:
            checkpoint, positions = self._commits.popleft()
            if checkpoint == n:
                self._poller.commit(positions)

    def aborted(self, n: int) -> None:
        """Handles an aborted checkpoint. Its sealed changes are still sent, as an ordinary flush (6.6)."""
        if n >= self.halted:
            self.halted = 0  # outcomes arrive in order, and the newest may stand for earlier ones
        if self._waiting is not None and self._waiting.checkpoint_id <= n:
            self._waiting = None
        self._commits = deque(commit for commit in self._commits if commit[0] != n)
        if self.seal is not None and self.seal.checkpoint == n:
            self.seal = None

    def mark(self, everything: bool) -> Marks:
        """Marks the output written so far, so that a checkpoint can wait for that output. The mark covers only the outputs that
        checkpoints wait for, or all outputs if the job may end.
        """
        return [(output, output.mark()) for output in self._task.outputs if everything or output.waits]

    # At the end of the input

    def end_input(self) -> None:
        """Asks for a checkpoint that covers all of the input (8.2)."""
        self._task.published.send()  # EndOfInput must follow the output for other subtasks
        self._end_after = max(self._last_barrier, self.completed)
        self.tell_end_of_input()

    def may_finish(self) -> bool:
        """Reports whether a checkpoint has completed whose cut is after the end of the input."""
        return self._end_after is not None and (not self.enabled or self.completed > self._end_after)

    def tell_end_of_input(self) -> None:
        """Sends EndOfInput. The message has no seq, so it is sent again after each resume."""
        if self._end_after is not None and not self.may_finish():
            self._link.send(pb.OperatorMessage(end_of_input=pb.EndOfInput(after_checkpoint_id=self._end_after)))


def is_safe(marks: Marks) -> bool:
    return all(output.safe(mark) for output, mark in marks)

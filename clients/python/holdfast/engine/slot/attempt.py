"""One execution of a subtask, from its Assign to its end. It belongs to the processing thread of its slot."""

from __future__ import annotations

import dataclasses
import enum
import logging
import time
from collections import deque
from collections.abc import Callable, Iterable
from functools import partial
from itertools import chain
from typing import Any, Protocol

from holdfast._proto import cluster_pb2 as cluster
from holdfast._proto import error_pb2 as errors
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.chain.firing import PAGE
from holdfast.engine.chain.stages import PIECE
from holdfast.engine.chain.task import Task
from holdfast.engine.chain.timerqueue import Due
from holdfast.engine.reading.poller import Batch, Poller
from holdfast.engine.reading.positions import ends_within
from holdfast.engine.records.failures import failure, fitted
from holdfast.engine.state.divided import Pages
from holdfast.engine.state.listing import Listing
from holdfast.engine.state.workingcopy import Entry, Missing, PartRequest, Request, Table, WorkingCopy
from holdfast.engine.statecodec.keys import VOTERS
from holdfast.engine.transport.sendwindow import Window
from holdfast.engine.transport.session import Inbox, Link, Stream
from holdfast.engine.transport.sinks import Output, Published
from holdfast.errors import USER_CODE, Failure, StateError, TooLargeError, UnreadableError
from holdfast.timers import END_OF_TIME

from .checkpoint import Checkpoints, is_safe
from .eventtime import TELL_EVERY, DueRequest, EventTime
from .headstart import HeadStart
from .inputs import Inputs
from .pace import Pace
from .tasktimes import BACKPRESSURED, BUSY, IDLE, TaskTimes

DIRTY_BYTES = 16 << 20  # the size of unsent changes at which processing pauses until some are sent
DRAIN_SECONDS = 3.0
REPORTS_FOR = 60.0  # for at least this many seconds, an attempt that announces records keeps doing so
BETWEEN_RECORDS = (
    "barrier", "checkpoint_complete", "checkpoint_aborted", "add_splits", "stop", "slow", "full", "batch", "withdrawals",
    "timers",
)


class Over(BaseException):
    """The attempt was revoked. This is not an Exception, so that user code does not catch it."""


class Stopped(Over):
    """The program was stopped."""


class State(enum.Enum):
    """The phase of an attempt's life."""

    RUNNING = "running"
    FINISHED = "finished"  # Finished was sent and has not been acknowledged yet
    FAILED = "failed"  # the user code is closed, and Failed waits for a stream
    TAKEN = "taken away"  # ended by the host, or by the end of the job


@dataclasses.dataclass(frozen=True)
class Program:
    """The parts of the program that every attempt uses."""

    sources: dict[str, Any]  # keyed by operator uid
    build: Callable[[Task, pb.Assign], None]  # connects the operators of a chain
    copy_bytes: int
    flush_delay: float  # s
    log: logging.Logger
    forwards_logs: bool = False
    forwards_program_logs: bool = False


class Home(Protocol):
    """The part of the slot that an attempt uses."""

    program: Program
    inbox: Inbox
    limits: cluster.Limits
    head_start: HeadStart
    looks_at_sizes: bool
    stopping: bool

    def handle(self, stream: Stream | None, kind: str, body: Any) -> None:
        """Handles a message that does not concern the attempt."""

    def announce(self, stream: Stream, record: pb.RecordPlace | None) -> int:
        """Sends a heartbeat that says which record the attempt takes next, and returns the heartbeat's number."""

    def send_reports(self, stream: Stream) -> None:
        """Sends the samples and log lines at once, because the process may end with the attempt."""

    def finished(self, attempt: int) -> None:
        """Called when the host has acknowledged the attempt's Finished."""

    def failed(self, attempt: int, message: pb.Failed) -> None:
        """Called when the attempt has sent Failed."""


class Attempt:
    """Runs a subtask. An attempt outlives broken streams, and uses the stream of its newest Assign or Resume."""

    def __init__(self, slot: Home, stream: Stream, assign: pb.Assign, restored: list[pb.RestoredOperatorState]) -> None:
        self.slot, self.assign, self.log = slot, assign, slot.program.log
        self.id, self.link = assign.attempt, Link(stream, assign.fencing_token)
        self.name = f"{assign.operator_uid}/{assign.subtask_index}"  # as `holdfast describe` has it
        self.inbox, self.events = slot.inbox, slot.inbox.events
        self.window = Window(slot.limits, self.link)
        self.copy = WorkingCopy(slot.program.copy_bytes, assign.co_partitioned)
        self.copy.read_part, self.copy.pieced_bytes = self._read_part, assign.pieced_value_bytes
        self.copy.from_empty = assign.checkpoints_enabled and not assign.restored_checkpoint_id
        self.copy.value_bytes = slot.limits.value_bytes
        self.state, self._taken_by = State.RUNNING, ""
        self._dirty_since: float | None = None
        self._held_back: deque[tuple[int, Output, Any]] = deque()  # seq, output and buffered content
        self._records: list[Any] = []  # the batch in hand
        self._processed, self._times = 0, TaskTimes()
        self._reports, self._began = assign.report_records, time.monotonic()
        self._covered = False  # whether the attempt has completed a checkpoint
        self._pace = Pace()
        self._heard = 0  # the newest heartbeat that the host has answered
        self._request: Request | None = None
        self._request_id = 0
        contents: dict[tuple[str, str], bytes] = {}
        for state in chain.from_iterable(part.states for part in restored):
            key = state.operator_uid, state.state_name
            contents[key] = contents.get(key, b"") + state.content
        published = Published(assign, self.window, self.link, self.inbox)
        self.task = Task(assign, contents, self.copy, published, self._fetch_in_record)
        self.task.units.sleep, self.task.note_miss = self._sleep, self._note_miss
        self._listings: dict[Table, Listing] = {}
        self.poller: Poller | Inputs = Inputs(self.task, self.link, self.inbox) if assign.inputs else Poller(
            slot.program.sources[assign.operator_uid], assign, self.inbox
        )
        self.checkpoints = Checkpoints(assign, self.link, self.window, self.task, self.poller, self.log)
        self.time: EventTime | None = None  # set if the job has event time or timers

    # Its life

    def run(self) -> None:
        assign = self.assign
        self.log.info(
            "%s starts: %s, %s (token %d)", self.name,
            "records of other subtasks" if assign.inputs else f"{len(assign.splits)} partition(s)",
            f"from checkpoint {n}" if (n := assign.restored_checkpoint_id) else "without a checkpoint", assign.fencing_token,
        )
        if self._reports:
            self.log.warning(
                "%s: attempts ended without progress; this one runs slowly for a minute to find the record that ends them",
                self.name,
            )
        try:
            self.slot.program.build(self.task, assign)
            if self.slot.looks_at_sizes:
                self.task.look_at_sizes(self.window.limits.value_bytes)
            for output in self.task.outputs:
                output.open(self.task.published, self.inbox)
            self._begin_time()
            self.poller.start()
            self._loop()
            self.slot.finished(self.id)
            self.log.info("%s has finished", self.name)
        except Stopped:
            self._drain()
        except Over as over:
            self.log.info("%s was taken away: %s", self.name, over)
        except BaseException as error:
            self._close()
            self._fail(error)
        self._close()

    def _begin_time(self) -> None:
        task = self.task
        if task.event_time or task.time.next() <= END_OF_TIME:
            self.time = EventTime(task, self.poller, self.link, self.inbox, self.end_batch, self.slot.head_start)
            task.ask_due, task.ask_in_record, task.time.pause = self._ask_due, self._ask_due_in_record, self._pause
            self.checkpoints.tell_time, self.checkpoints.time_ended = self.time.tell, self.time.may_drain
            task.time.check_restored()

    def progress(self) -> pb.SourceProgress:
        """Returns how far the source has been read. Called by the heartbeat thread."""
        totals = self.task.totals.proto()
        return pb.SourceProgress(
            attempt=self.id, records=self._processed, lag=self.poller.lag(), failed_records=self.task.failed_records(),
            times=self._times.report(), late_records=sum(one.late + one.late_emitted for one in totals), totals=totals,
            activity=self.poller.activity(),
        )

    def _close(self) -> None:
        """Closes the source and the user code. Records that the source still reads are ignored."""
        self.poller.stop()
        if self.time is not None:
            self.time.close()
        closes = [self.task.close, *(output.close for output in self.task.outputs)]
        self.task.outputs = []
        for close in closes:
            try:
                close()
            except USER_CODE:
                self.log.exception("close failed")

    def _fail(self, error: BaseException) -> None:
        """Reports a failure to the host. The report must carry a current token, so this waits for a broken stream to resume
        (8.1).
        """
        record = None if self.task.failing is None or not self._records else self.task.shown(self.task.failing)
        report = failure(error, record, self.task.together)
        if record is None and isinstance(error, TooLargeError) and not self.slot.looks_at_sizes:
            self.slot.looks_at_sizes = True
            report.error.message += "; the next attempt looks for the record"
            if self.task.tolerance is not None:
                report.error.reason = errors.ERROR_REASON_USER_CODE  # the original reason could suspend the job
        trace = report.error.metadata.get("stack", "").rstrip()
        if isinstance(error, UnreadableError):  # the input is at fault, so the stack would only bury the message
            trace = ""
        self.log.error("%s failed: %s%s", self.name, report.error.message, trace and f"\n{trace}")
        if record is not None and not isinstance(error, Failure):
            self.task.samples.failed(report.error.metadata["operator"], record, error)
        self.slot.send_reports(self.link.stream)
        self.state = State.FAILED
        try:
            while self.link.stream.ended.is_set():
                self.wait()
        except Over:
            return
        self.link.send(pb.OperatorMessage(failed=fitted(report, self.window.limits.message_bytes)))
        self.slot.failed(self.id, report)

    def _drain(self) -> None:
        """Waits briefly for the attempt's changes and output to become durable and visible (8.3)."""
        self.log.info("%s stops", self.name)
        until = time.monotonic() + DRAIN_SECONDS
        try:
            self.end_batch()
            while self._held_back or not is_safe(self.checkpoints.mark(everything=True)):
                if time.monotonic() > until:
                    self.log.warning("stopping before the last output was confirmed")
                    return
                self.wait(0.1)
        except Over:
            pass

    def _loop(self) -> None:
        """Waits for the next message, batch or flush, and handles it. Returns when the input and event time have ended."""
        last = False
        while not last or self.time is not None and not self.time.ended():
            self.inbox.wake.clear()
            self.attend()
            self._settle()
            if not self._throttled():
                self._attend_time()
            batch = None if self._throttled() or self._paused() else self.poller.take()
            if batch is not None and batch.watermark is not None:
                self.time.advance(batch.watermark)  # type: ignore[union-attr]
            elif batch is not None:
                self._process(batch)
                last = batch.last
            elif last and self.time is not None and self.time.ended():
                break  # no message follows the final watermark
            else:
                self.task.published.send()
                self.task.metrics.read_gauges()
                if not self.events:
                    with self._times.waiting(self._waits_for()):
                        self.inbox.wake.wait(self.task.metrics.shorten(self._due()))
        self._finish()

    def _finish(self) -> None:
        """Flushes everything, waits for the last checkpoint and for the output, and sends Finished (8.2)."""
        checkpoints, window = self.checkpoints, self.window
        if self.time is not None:
            self.time.close_processing_windows()
        checkpoints.end_input()
        self._times.turn(IDLE)
        marks = None
        while marks is None or not is_safe(marks):
            self._settle()
            if checkpoints.seal is None:
                window.add(self.copy.take())
            self.pump()
            if not (checkpoints.halted or window.leaving or checkpoints.seal or window.frames) and checkpoints.may_finish():
                marks = checkpoints.mark(everything=True) if marks is None else marks
                if is_safe(marks):
                    break
            self.wait()
        snapshot = checkpoints.snapshot(0)
        if (declined := snapshot.get("declined")) is not None:
            raise Failure(declined.message, declined.reason, pb.FAILURE_CLASS_USER, **declined.metadata)
        self.slot.send_reports(self.link.stream)
        self.state, totals = State.FINISHED, self.task.totals.proto()
        window.push("finished", pb.Finished(positions=self.poller.positions_now(), totals=totals, **snapshot), 0)
        while window.frames:
            self.wait()

    # Records

    def _process(self, batch: Batch) -> None:
        records, self.poller.processing, first, reported = batch.records, True, 0, False
        if records and not self._processed and not self.assign.inputs:
            self.slot.send_reports(self.link.stream)  # with the lag: in a crash loop, no attempt lives until the next heartbeat
        while first < len(records):
            size = self._pace.records(self.task.least) or len(records)
            if size > PIECE and self.task.runs_pieces():
                size = PIECE
            if size < VOTERS and self.task.chooses_key_type():
                size = VOTERS
            if self._reporting():
                size, reported = 1, True
                self._announce(records, first)
            part = records[first : first + size] if first or size < len(records) else records
            self._take(part, first, batch.run_ends and ends_within(batch.run_ends, first, first + len(part)))
            first += size
            self.task.published.send_soon()
        if reported:
            self.slot.announce(self.link.stream, None)
        if self.events:
            self.attend()  # an attempt that has ended must emit nothing more
        self.poller.processing, self._records = False, []
        if self.time is not None:
            self.time.revise()
        self.poller.reach(batch)
        if self.time is not None:
            self.time.reach(batch)
        self.end_batch()
        self.task.published.send_soon()
        self.copy.evict()
        if batch.error is not None:
            raise batch.error

    def _take(self, records: list[Any], first: int, run_ends: list[int]) -> None:
        """Processes consecutive records, starting at the given index in their batch."""
        self._records = records
        if self.copy.co_partitioned:
            self.task.partitions = [record.partition() for record in records]
        with self._pace.of(len(records)):
            missing = self.task.collect(records, self._processed, first, run_ends)
        if missing:
            try:
                self._fetch(self.copy.requests(missing, self.window.limits), self.wait)  # no record is processed meanwhile (5.3)
            except StateError:
                found = self.task.without_bad_keys(self.window.limits.key_bytes)
                self._fetch(self.copy.requests(found, self.window.limits), self.wait)
            self.task.complete()
        done, count = 0, len(records)
        while done < count:
            self._between()
            end = self.task.run(done, count, self.events)
            if self.time is not None:
                self.time.note(done, end)
            self.poller.advance(records[done:end] if self.assign.inputs else self.task.origins.last_records(done, end))
            self._processed += end - done
            done = end

    def _reporting(self) -> bool:
        """Reports whether each record must be announced to the host. Records are announced until the attempt has completed a
        checkpoint and has run for a while."""
        self._reports = self._reports and not (self._covered and time.monotonic() - self._began >= REPORTS_FOR)
        return self._reports

    def _announce(self, records: list[Any], index: int) -> None:
        """Tells the host which record comes next, and waits until the host has received the message. The record may crash the
        process (8.5). Sends nothing for a record that does not derive from a single source record."""
        found = self.task.next_place(records, index)
        if found is None:
            self.slot.announce(self.link.stream, None)
            return
        place, stream, beat = found.proto(bool(self.assign.inputs)), None, 0
        while stream is not self.link.stream or self._heard < beat:
            if stream is not self.link.stream:
                stream = self.link.stream
                beat = self.slot.announce(stream, place)
            self.wait()

    def _between(self) -> None:
        """Does the work that is due between two records."""
        self._pause()
        self._attend_time()
        self.task.metrics.read_gauges()

    def _attend_time(self) -> None:
        """Fires the timers that are due between two records. At a barrier with DRAIN all timers are due, and no record follows.
        """
        if self.time is not None:
            self.time.attend()
            while self.checkpoints.drains() and not self.assign.inputs:
                self.time.end()
                self.wait(TELL_EVERY)
                self.time.attend()
                self._pause()

    def _pause(self, many: bool = False) -> None:
        """Allows a checkpoint cut between two records or two timers. With `many`, allows a cut before a group of timers."""
        if many:
            self.end_batch()
            if not self.poller.processing:
                self.copy.evict()
        if self.events:
            self.attend()
        self._settle()
        while self.checkpoints.halted or self.task.published.full() or self.copy.dirty_bytes() >= DIRTY_BYTES:
            self.task.published.send()
            with self._times.waiting(self._waits_for()):
                self.wait()
            self._settle()

    def _settle(self) -> None:
        """Makes any pending checkpoint cut, after waiting until all earlier changes are durable and all earlier output is written
        (6.11). No record is processed during the wait.
        """
        while self.checkpoints.waiting() is not None:
            self.end_batch()
            barrier = self.checkpoints.waiting()
            if barrier is not None and not (self._held_back or self.window.frames):
                self.checkpoints.begin(barrier)
                self.pump()
            elif barrier is not None:
                self.wait()

    def _throttled(self) -> bool:
        """Reports whether the next record has to wait."""
        return bool(self.checkpoints.halted) or self._full() or self.copy.dirty_bytes() >= DIRTY_BYTES

    def _paused(self) -> bool:
        """Reports whether the source waits for others in its alignment group, or for a table."""
        return self.time is not None and self.time.paused()

    def _full(self) -> bool:
        """Reports whether the output has no room for more records."""
        return self.task.published.full() or any(output.full() for output in self.task.outputs)

    def _waits_for(self) -> str:
        """Returns what the attempt is waiting for between two records: output space, state (which counts as work), or records."""
        if self.checkpoints.halted:
            return IDLE
        if self._full() or self._paused():
            return BACKPRESSURED
        return BUSY if self.copy.dirty_bytes() >= DIRTY_BYTES else IDLE

    def end_batch(self) -> None:
        """Makes the results of the records so far visible: immediately in a job with checkpoints, and otherwise once they are
        durable (5.8).
        """
        if self.checkpoints.enabled:
            for output in self.task.outputs:
                output.write(output.take())
        else:
            self.window.add(self.copy.take())
            while not self.window.flush():
                self.wait()
            for output in self.task.outputs:
                if held := output.take():
                    self._held_back.append((self.window.seq, output, held))
            self._release()
        self.pump()

    def _release(self) -> None:
        while self._held_back and self._held_back[0][0] <= self.window.acknowledged:
            _, output, held = self._held_back.popleft()
            output.write(held)

    # Messages

    def attend(self) -> None:
        """Handles all waiting messages between two records, and sends whatever is due."""
        while self.events:
            self.handle(*self.events.popleft())
        if self.state is not State.FAILED:
            self.pump()
            for output in self.task.outputs:
                output.check()

    def wait(self, timeout: float | None = None) -> None:
        """Waits for the next message between two records, and handles it."""
        self.inbox.wake.clear()
        if not self.events:
            self.inbox.wake.wait(timeout)
        self.attend()

    def handle(self, stream: Stream | None, kind: str, body: Any) -> None:
        if kind in ("assign", "job_ended", "fatal", "fenced") or (kind == "lost" and stream is self.link.stream):
            self.slot.handle(stream, kind, body)
            self._end(getattr(body, "reason", kind) if kind == "fatal" else kind)
        elif kind == "stop" and self.state is not State.FAILED:
            raise Stopped
        elif kind == "slow":
            self.end_batch()
            self.task.published.send_soon()
        elif kind == "batch":
            self.task.published.send_complete()
        elif kind == "withdrawals":
            self.task.published.send()
        elif kind == "heartbeat_echo":
            self._heard = max(self._heard, body.sequence)
        elif kind == "welcome":
            self.slot.handle(stream, kind, body)
            self.window.limits = self.slot.limits
        elif kind == "resume" and stream is not None:
            self._resume(stream, body)
        elif body is not None and self.is_current(body.fencing_token):
            self._handle_current(kind, body)

    def _look_no_more(self) -> None:
        if self.slot.looks_at_sizes:
            self.slot.looks_at_sizes = False
            self.task.look_at_sizes(0)

    def is_current(self, token: int) -> bool:
        """Reports whether a message belongs to the attempt that the slot currently holds (3.8)."""
        return token == self.link.token

    def _handle_current(self, kind: str, body: Any) -> None:
        if kind == "flush_ack":
            if body.notice:
                self.log.warning("%s: %s", self.name, body.notice)
            self.window.acknowledge(body.through_seq)
            self._release()
        elif kind == "values" and self._request is not None and body.request_id == self._request_id:
            self.copy.set_time(body.time_ms)
            self._request.fill(body)
        elif kind == "barrier" and self.state is State.RUNNING:
            self.checkpoints.barrier(body)
        elif kind == "checkpoint_complete":
            if isinstance(self.poller, Poller):
                self.poller.set_created_topics(body.created_topic_ids)
            self.checkpoints.complete(body.checkpoint_id)
            self._covered = True
            if time.monotonic() - self._began >= REPORTS_FOR:
                self._look_no_more()
        elif kind == "checkpoint_aborted":
            self.checkpoints.aborted(body.checkpoint_id)
        elif kind == "sink_ack":
            self.task.published.answered(body.through_output_seq)
        elif kind == "add_splits":
            self.poller.add(body.splits)
            self.task.origins.add(body.splits)
        elif kind == "revoke":
            self._end(f"revoked: {body.reason.message}")
        elif kind == "refused":
            self.slot.looks_at_sizes |= body.error.reason == errors.ERROR_REASON_VALUE_TOO_LARGE
            self._end(f"flush {body.seq} was refused: {body.error.message}")

    def _end(self, why: str) -> None:
        self.state, self._taken_by = State.TAKEN, why
        self._held_back.clear()  # it is never seen
        raise Over(why)

    def _resume(self, stream: Stream, body: pb.Resume) -> None:
        """Continues under a new token (7.2)."""
        if body.attempt != self.id:
            return
        self.link.stream, self.link.token = stream, body.fencing_token
        self.window.acknowledge(body.last_seq)
        self._release()
        frames = len(self.window.frames)
        self.log.info("%s resumes after seq %d; %d frames are sent again", self.name, body.last_seq, frames)
        self.window.send_again()
        if self._request is not None:
            self._request.restart()
            self._ask(self._request)
        self.checkpoints.complete(body.latest_completed_id)
        self.checkpoints.tell_end_of_input()
        if self.time is not None:
            self.time.resume()

    def pump(self) -> None:
        """Sends whatever is due: first the changes of a flush in progress, then CheckpointReady, then newer changes if they are
        old enough (5.8, 6.2).
        """
        if not self.window.flush() or not self.checkpoints.ready():
            return
        now = time.monotonic()
        if not any(table.dirty for table in self.copy.tables):
            self._dirty_since = None
        elif self._dirty_since is None:
            self._dirty_since = now
        elif now - self._dirty_since >= self._flush_delay() or self.copy.dirty_bytes() >= DIRTY_BYTES:
            self._dirty_since = None
            self.window.add(self.copy.take())
            self.window.flush()

    def _flush_delay(self) -> float:
        """Returns how long a change may wait for its flush. With checkpoints, no output waits for a flush, and a short interval
        needs no extra flush.
        """
        return self.slot.program.flush_delay * (5 if self.checkpoints.enabled else 1)

    def _due(self) -> float | None:
        """Returns the seconds until work is due even if no message arrives."""
        dues = self._flush_due(), None if self.time is None or self._throttled() else self.time.wait()
        return min((due for due in dues if due is not None), default=None)

    def _flush_due(self) -> float | None:
        return None if self._dirty_since is None else max(self._dirty_since + self._flush_delay() - time.monotonic(), 0.0)

    # Fetching missing keys

    def _fetch(self, requests: Iterable[Request], wait: Callable[[], None]) -> None:
        """Requests the missing keys and waits for the answers."""
        for request in requests:
            self._request = request
            self._ask(request)
            while not request.done:
                wait()
        self._request = None
        while self.copy.pieced:
            table, entry = self.copy.pieced.pop()
            value = b"".join(Pages(table, entry, partial(self._part, table, entry, wait)).read())
            (entry.value,) = table.kind.load(b"\1", [len(value)], value)

    def _part(self, table: Table, entry: Entry, wait: Callable[[], None], part: bytes) -> bytes | None:
        """Fetches a page of a value that has no local changes."""
        self._fetch([request := PartRequest(table, entry, part, True)], wait)
        return request.value

    def _fetch_in_record(self, missing: Missing) -> None:
        """Asks for keys in the middle of a record."""
        self._in_record(lambda wait: self._fetch(self.copy.requests(missing, self.window.limits), wait))

    def _note_miss(self, table: Table, key: Any) -> None:
        """Counts a key that was fetched alone. Now and then it fetches a page of the table's other keys."""
        if table not in self._listings:
            self._listings[table] = Listing(table, key[0] if self.copy.co_partitioned else None)
        if (listing := self._listings[table]).note_miss():
            self._in_record(partial(self._fetch, [listing]))
            keys, complete = listing.take_page()
            self._fetch_in_record([(table, keys)])
            table.complete = complete

    def _ask_due(self, table: Table, until: int | None, after: bytes) -> Due:
        """Asks for timers, between two records."""
        self._fetch([request := DueRequest(table, until, after, PAGE)], self.wait)
        return request.due

    def _ask_due_in_record(self, table: Table, until: int | None, after: bytes) -> Due:
        request = DueRequest(table, until, after, PAGE)
        self._in_record(lambda wait: self._fetch([request], wait))
        return request.due

    def _read_part(self, table: Table, entry: Entry, part: bytes, pages: bool) -> bytes | None:
        """Reads a part of a large list or map, once the node has acknowledged all changes that were flushed."""
        request = PartRequest(table, entry, part, pages)
        def read(wait: Callable[[], None]) -> None:
            while table.acknowledged < min(entry.generation, table.generation - 1):
                wait()
            self._fetch([request], wait)

        self._in_record(read)
        return request.value

    def _sleep(self, seconds: float) -> None:
        """Waits before a unit is retried. If the program is stopped during the wait, it exits immediately, because no checkpoint
        can be taken in the middle of a record.
        """
        until = time.monotonic() + seconds

        def sleep(wait: Callable[..., None]) -> None:
            while (left := until - time.monotonic()) > 0:
                if self.slot.stopping:
                    self._end("the program was stopped while it waited to retry a record")
                wait(left)

        with self._times.waiting(BACKPRESSURED):
            self._in_record(sleep)

    def _in_record(self, ask: Callable[[Callable[..., None]], None]) -> None:
        """Waits in the middle of a record, and defers the messages that require a cut between records."""
        if self.state is State.TAKEN:
            raise Over(self._taken_by)  # user code has caught the first Over
        put_off: list[Any] = []

        def wait(timeout: float | None = None) -> None:
            self.inbox.wake.clear()
            if not self.events:
                self.inbox.wake.wait(timeout)
            while self.events:
                event = self.events.popleft()
                if event[1] in BETWEEN_RECORDS:
                    put_off.append(event)
                else:
                    self.handle(*event)

        try:
            ask(wait)
        finally:
            self.events.extendleft(reversed(put_off))

    def _ask(self, request: Request) -> None:
        """Sends a Get under a new number, so that an answer to an older Get cannot be mistaken for the answer to this one."""
        self._request_id += 1
        self.link.send(pb.OperatorMessage(get=pb.Get(request_id=self._request_id, sections=request.sections)))

"""The phases of a window, and the timers that move it on."""

from __future__ import annotations

import enum

from holdfast._proto import job_pb2 as job
from holdfast.engine.chain.operators import Operator
from holdfast.engine.chain.resultflow import has_event_windows
from holdfast.errors import StateError
from holdfast.timers import BEGIN_OF_TIME, DATA_TIME, END_OF_TIME, EVENT_TIME, PROCESSING_TIME

from .inputs import Inputs
from .timer import EARLY_TIMER, PHASE_NAME, Timer, wake

MOST_CLOSED = 1024  # a key with more closed parts than this asks the node to advance data time
INPUTS_PER_SECOND = 20_000  # with this many provisional inputs, a key's early results are a second or more apart


class Phase(enum.Enum):
    """The stage that a window has reached. Windows pass through the phases in order, and may skip some."""

    OPEN = enum.auto()  # the watermark has not reached it; it emits only early results
    IN_LATENESS = enum.auto()  # it has emitted its result, and emits another for each new value
    CLOSED = enum.auto()  # data time has not passed it yet; a new value causes a revision at the end of the batch
    EXPIRED = enum.auto()  # it is discarded, and its records are late


OPEN, IN_LATENESS, CLOSED, EXPIRED = Phase  # a member of an enum is slow to look up


class Lifetime:
    """Says in which phase the windows of an operator are, and sets the timers of the current key.

    A window is given by `last`, its last millisecond. A moment is given by `reached`, the newest millisecond that has passed: use
    `now` for a record, and `moment_of` for a PHASE timer. A window is OPEN exactly if `last > reached`."""

    def __init__(self, operator: Operator, definition: job.OperatorDefinition, inputs: Inputs) -> None:
        self._operator = operator
        self._time = operator.time
        self._inputs = inputs
        self._in_event_time = has_event_windows(definition)
        self._lateness = definition.allowed_lateness_ms
        self._early_every = definition.early_results_ms
        # Data time must pass a session by 1 ms more, because a value right after its last ms still joins it.
        self._grace = max(operator.flow.own_lag - self._lateness, 0)
        self.remembers_sessions = operator.running and self._in_event_time and not operator.task.strict
        self.discarded_through = BEGIN_OF_TIME - 1
        """The last ms of the newest window that an earlier version of the program has discarded."""
        if operator.running:
            self.discarded_through = operator.task.closed_windows.get(operator.uid, self.discarded_through)

    def time_of_value(self) -> int:
        """Returns the time that assigns the current value to its windows."""
        if not self._in_event_time:
            return self._time.processing_time()
        time = self._operator.task.timestamp()
        if time is None:
            raise StateError("the record has no time, so it belongs to no window: give its source a timestamp assigner")
        return time

    def now(self) -> int:
        """Returns the current moment, by the watermark or by the clock."""
        return self._time.reached if self._in_event_time else self._time.processing_time() - 1

    def moment_of(self, timer: Timer) -> tuple[int, bool]:
        """Returns the moment of a PHASE timer, and whether the windows that end with that moment must emit their results. The
        moment may be earlier than `now`, because the key's later timers have yet to fire."""
        if timer.domain is DATA_TIME:
            return self._time.reached, False
        return timer.time if self._in_event_time else timer.time - 1, True

    def expiry(self, last: int) -> int:
        """Returns the time at which a window leaves IN_LATENESS by the watermark, and CLOSED by data time."""
        return last + self._lateness

    def phase(self, last: int, reached: int) -> Phase:
        if last > reached:
            return OPEN
        if self.is_late(last, reached):
            return EXPIRED
        return IN_LATENESS if last + self._lateness > reached else CLOSED

    def is_late(self, last: int, reached: int) -> bool:
        """Reports whether a window takes no more records."""
        horizon = reached
        if self._in_event_time and (data_time := self._time.data_time) <= reached and data_time < END_OF_TIME:
            horizon = data_time - self._grace
        return last + self._lateness <= horizon or last <= self.discarded_through

    def phase_end(self, last: int, reached: int) -> int:
        """Returns the millisecond with which a window leaves its phase."""
        return last if last > reached else last + self._lateness

    def watch(self, last: int, reached: int) -> None:
        """Sets the PHASE timer for a window's next phase."""
        if last > reached:
            self.wake_after(last)
        elif last + self._lateness > reached:
            self.wake_after(last + self._lateness)
        else:
            self.wake_at_expiry(last)

    def wake_after(self, ms: int) -> None:
        """Sets a PHASE timer for when a millisecond has been reached. That must not have happened yet, or the windows that end
        with it would emit twice."""
        if not self._in_event_time:
            self._time.set_timer(PROCESSING_TIME, ms + 1, PHASE_NAME)
        elif ms <= END_OF_TIME:
            self._time.set_timer(EVENT_TIME, ms, PHASE_NAME)
        else:
            wake(self._time, ms, self._time.reached)

    def wake_at_expiry(self, last: int) -> None:
        """Sets a PHASE timer for when data time lets a window expire."""
        if self._in_event_time:
            wake(self._time, last + self._lateness + self._grace, END_OF_TIME)
        else:
            self.wake_after(last)

    def limit_closed(self, count: int, size: int, most_bytes: int) -> None:
        """Asks the node to advance data time if the key's closed parts, which only revisions need, are too many or too large."""
        if count > MOST_CLOSED or size > most_bytes // 2:
            self._operator.task.time.near_limit = True

    def next_early(self, subject: int | None = None) -> Timer:
        """Returns the timer for the key's next early results. Each result reads all provisional inputs of the key, so the
        interval grows with their number. It grows by doubling, which keeps the number of distinct timers small."""
        now, every = self._time.processing_time(), self._early_every
        while self._inputs.exist and every < self._inputs.count() // INPUTS_PER_SECOND * 1000:
            every *= 2
        return Timer(EARLY_TIMER, PROCESSING_TIME, now - now % every + every, subject)

"""Timers, as functions use them. Names and meanings are those of PyFlink."""

from __future__ import annotations

import enum
import time
from datetime import datetime, timedelta
from typing import Any, Final, Literal, Protocol

from .errors import StateError
from .watermarks import MILLISECOND, millis

BEGIN_OF_TIME, END_OF_TIME = -(1 << 63), (1 << 63) - 1
"""The watermark values before the first record is read and after the last one."""
PENDING = BEGIN_OF_TIME + 1
"""The time of timers that wait for an event instead of a time: the end of a batch, or the end of reading a table."""
DATA_TIME: Final = "$data-time"
"""The state name and the domain of the timers that windows and joins use to discard their content (docs/guides/time.md)."""


class TimeDomain(enum.Enum):
    """The clock that a timer follows."""

    EVENT_TIME = 0
    PROCESSING_TIME = 1

    __hash__ = object.__hash__  # Enum's hash is slow Python code, and each timer is looked up by domain


EVENT_TIME = TimeDomain.EVENT_TIME  # for code that runs for each timer: a member of an enum is slow to look up
PROCESSING_TIME = TimeDomain.PROCESSING_TIME
BOTH = (TimeDomain.EVENT_TIME, TimeDomain.PROCESSING_TIME)
Domain = TimeDomain | Literal["$data-time"]
"""The clock of any timer, including those of windows and joins."""


class Time(Protocol):
    """A function's view of time. An attempt has one for each operator, and a test without a cluster has its own."""

    def timestamp(self) -> int | None:
        """Returns the timestamp of the current record or timer, or None if it has none."""

    def watermark(self) -> int:
        """Returns the current watermark."""

    def processing_time(self) -> int:
        """The clock."""

    def set_timer(self, domain: TimeDomain, timestamp: int, name: str) -> None:
        """Sets a timer for the current key. Setting the same timer again has no effect."""

    def delete_timer(self, domain: TimeDomain, timestamp: int, name: str) -> None:
        """Deletes a timer of the current key, if there is one."""


class NoTime:
    """The Time that applies while no record is processed, and for a function without timers."""

    def timestamp(self) -> int | None:
        return None

    def watermark(self) -> int:
        return BEGIN_OF_TIME

    def processing_time(self) -> int:
        return time.time_ns() // 1_000_000

    def set_timer(self, domain: TimeDomain, timestamp: int, name: str) -> None:
        raise StateError("timers need a function with an on_timer method, on a stream with keys")

    delete_timer = set_timer


class TimerService:
    """Sets timers for the key of the current record, and tells the time, in ms since 1970.

    A key has at most one timer for each time and name. When a timer fires, `on_timer` is called."""

    def __init__(self, of: Time) -> None:
        self._time = of

    def current_processing_time(self) -> int:
        """Returns the time of the nodes' clock."""
        return self._time.processing_time()

    def current_watermark(self) -> int:
        """Returns the current watermark. Records that are older are late."""
        return self._time.watermark()

    def register_event_time_timer(self, timestamp: int | datetime, name: str = "") -> None:
        """Sets a timer that fires once the watermark has reached the given time. If the watermark is already there, the timer
        fires right after the current record or, in strict time, with the next watermark."""
        self._time.set_timer(TimeDomain.EVENT_TIME, millis(timestamp), name)

    def register_processing_time_timer(self, timestamp: int | datetime, name: str = "") -> None:
        """Sets a timer that fires once the nodes' clock has reached the given time."""
        self._time.set_timer(TimeDomain.PROCESSING_TIME, millis(timestamp), name)

    def delete_event_time_timer(self, timestamp: int | datetime, name: str = "") -> None:
        self._time.delete_timer(TimeDomain.EVENT_TIME, millis(timestamp), name)

    def delete_processing_time_timer(self, timestamp: int | datetime, name: str = "") -> None:
        self._time.delete_timer(TimeDomain.PROCESSING_TIME, millis(timestamp), name)


class Timer:
    """The single timer of the current key, which a `@stateful` function gets for an EventTimeTimer or a ProcessingTimeTimer."""

    def __init__(self, domain: TimeDomain, name: str, of: Time, held: Any) -> None:
        self._domain, self._name, self._time, self._held = domain, name, of, held

    def set(self, at: int | datetime | timedelta) -> None:
        """Sets or moves the timer: to a time in ms since 1970, to a datetime with a time zone, or by a timedelta. A timedelta
        counts from the current record's time, or for a processing-time timer from now."""
        if isinstance(at, timedelta):
            event = self._domain is TimeDomain.EVENT_TIME
            now = self._time.timestamp() if event else self._time.processing_time()
            if now is None:
                raise StateError(f"timer {self._name!r}: the record has no timestamp to which {at} could be added")
            timestamp = now + at // MILLISECOND
        else:
            timestamp = millis(at)
        if timestamp != self._held.value():
            self.clear()
            self._time.set_timer(self._domain, timestamp, self._name)
            self._held.update(timestamp)

    def clear(self) -> None:
        """Deletes the timer, if it is set."""
        if (timestamp := self._held.value()) is not None:
            self._time.delete_timer(self._domain, timestamp, self._name)
            self._held.clear()

    def timestamp(self) -> int | None:
        """Returns the time for which the timer is set, in ms since 1970, or None if it is not set."""
        return self._held.value()

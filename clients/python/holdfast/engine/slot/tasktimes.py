"""How an attempt spends its time."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

from holdfast._proto import operator_pb2 as pb

BUSY, IDLE, BACKPRESSURED = "busy_ms", "idle_ms", "backpressured_ms"


class TaskTimes:
    """The time spent in each activity. The clock is read when a wait begins or ends, never for each record. The heartbeat thread
    reads the times concurrently.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._spent = dict.fromkeys((BUSY, IDLE, BACKPRESSURED), 0.0)  # s
        self._now, self._since = BUSY, time.monotonic()

    def turn(self, to: str | None = None) -> None:
        """Ends one activity and begins another. With None, the same activity continues."""
        with self._lock:
            now = time.monotonic()
            self._spent[self._now] += now - self._since
            self._now, self._since = to or self._now, now

    @contextmanager
    def waiting(self, what: str) -> Iterator[None]:
        """A context manager for a wait between two records."""
        self.turn(what)
        try:
            yield
        finally:
            self.turn(BUSY)

    def report(self) -> pb.TaskTimes:
        self.turn()
        return pb.TaskTimes(**{name: int(seconds * 1000) for name, seconds in self._spent.items()})

"""Makes the watermark of an operator follow data time (docs/internals/protocol.md, 16.12)."""

from __future__ import annotations

from collections import deque

from holdfast.timers import END_OF_TIME

from .resultflow import FOREVER

RELEASE_MARGIN = 1000  # how much longer than held values the watermark waits, in ms, so that those values arrive first


class DataWait:
    """Makes a watermark follow data time minus `lag`, but wait for at most `longest` ms by the clock."""

    def __init__(self, lag: int, longest: int, restored: int) -> None:
        """The restored watermark stays until data time has passed it, so that no closed window opens again."""
        self._lag = lag
        self._longest = longest
        self._reached = restored
        self._waiting: deque[tuple[int, int]] = deque()  # watermarks that data time has not reached, with the ends of their waits

    def watermark_of(self, watermark: int, data_time: int | None, now: int) -> int:
        """Returns the operator's watermark, given the times of the subtask and the clock."""
        if watermark == END_OF_TIME:
            return watermark
        self._reached = max(self._reached, (watermark if data_time is None else min(data_time, watermark)) - self._lag)
        if self._longest != FOREVER:
            self._add(watermark, now)
        while self._waiting:
            time, until = self._waiting[0]
            if time > self._reached and until > now:
                break
            self._reached = max(self._reached, time)
            self._waiting.popleft()
        return self._reached

    def _add(self, watermark: int, now: int) -> None:
        """Lets a watermark wait. The end of its wait is rounded up, so that few watermarks are kept."""
        wait = self._longest + RELEASE_MARGIN
        step = wait // 100
        until = now - now % step + step + wait
        if self._waiting and self._waiting[-1][1] == until:
            self._waiting.pop()
        self._waiting.append((watermark, until))

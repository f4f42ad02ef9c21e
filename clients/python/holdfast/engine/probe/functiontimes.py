"""The time spent in each operator of a chain, measured by sampling the stack of the chain's thread
(docs/internals/protocol.md, 18.3)."""

from __future__ import annotations

import gc
import sys
import threading
import time
from collections.abc import Iterable
from types import CodeType, FrameType, FunctionType, MethodType
from typing import Any

from holdfast._proto import probe_pb2 as probe

SAMPLE_EVERY = 0.037  # seconds; a prime number of ms avoids syncing with user timers
IDLE_SAMPLE_EVERY = 0.499  # the same, once no sample has found a running operator for a WINDOW
WINDOW = 2.0  # seconds over which a share is computed

_sampling = threading.Lock()


class FunctionTimes:
    """The time spent in each operator of one attempt. This object is created in the processing thread, and sampled by another
    thread.
    """

    def __init__(self) -> None:
        self.thread = threading.get_ident()
        self._owners: dict[int, tuple[CodeType, str]] = {}  # keyed by code object id, since copies of code are equal
        self._spent: dict[str, float] = {}
        self._since = self._sampled = self.busy_at = time.monotonic()
        self.shares: list[probe.FunctionTime] = []  # of the last window

    def marked(self, function: Any, uid: str) -> Any:
        """Returns a copy of a function whose running time is charged to an operator. The copy's stack frames are recognized by a
        separate code object, so calls have no extra cost. Other callables are returned unchanged, and their time is charged to
        the caller."""
        if isinstance(function, MethodType):
            return MethodType(self.marked(function.__func__, uid), function.__self__)
        if not isinstance(function, FunctionType):
            return function
        code = function.__code__.replace()
        self._owners[id(code)] = code, uid
        copy = FunctionType(code, function.__globals__, function.__name__, function.__defaults__, function.__closure__)
        copy.__kwdefaults__ = function.__kwdefaults__
        return copy

    def take(self, frame: FrameType | None, now: float) -> None:
        """Charges the time since the last sample to the innermost operator on a stack."""
        while frame is not None and id(frame.f_code) not in self._owners:
            frame = frame.f_back
        if frame is not None:
            _, uid = self._owners[id(frame.f_code)]
            self._spent[uid] = self._spent.get(uid, 0) + max(now - self._sampled, 0)
            self.busy_at = now
        self._sampled = now
        if (window := now - self._since) >= WINDOW:
            spent = {uid: self._spent.get(uid, 0) for _, uid in self._owners.copy().values()}
            self.shares = [probe.FunctionTime(operator_uid=uid, ms_per_second=int(1000 * s / window)) for uid, s in spent.items()]
            self._spent, self._since = {}, now


def sample(attempts: Iterable[FunctionTimes]) -> float:
    """Takes one sample of each attempt, and returns the seconds until the next one."""
    pause = IDLE_SAMPLE_EVERY
    with _sampling:
        collects = gc.isenabled()
        gc.disable()  # before Python 3.12 a collection can start, and run finalizers, while another thread's frame is read
        try:
            frames, now = sys._current_frames(), time.monotonic()
            del frames[threading.get_ident()]  # otherwise this frame would refer to itself, and keep the other frames alive
            for times in attempts:
                times.take(frames.get(times.thread), now)
                if now - times.busy_at < WINDOW:
                    pause = SAMPLE_EVERY
        finally:
            if collects:
                gc.enable()
    return pause

"""Finds the keys that a withdrawal concerns."""

from __future__ import annotations

from typing import Any

from holdfast.engine.chain.operators import Operator
from holdfast.engine.records.stamps import Withdrawal
from holdfast.timers import BEGIN_OF_TIME, DATA_TIME, PENDING

from .timer import DROP_TIMER, INPUT_TIMER, Timer, stored_data_timers

FIRST_PURGE = 1024  # origins in an index


class Index:
    """Maps each origin to the subtask's keys that hold inputs from that origin. The index is needed because a withdrawal has no
    key. The index is not stored: each attempt rebuilds it from the timers of the inputs, so it is correct even after a rescale.
    The index may list keys whose inputs are already gone."""

    def __init__(self, operator: Operator) -> None:
        self._operator, self._time = operator, operator.time
        self._holders: dict[bytes, list[tuple[Any, int]]] = {}  # keys in the working copy's form, with the times of the inputs
        self._loaded, self._latest, self._purge_at = False, BEGIN_OF_TIME, FIRST_PURGE

    def load(self) -> None:
        if self._loaded:
            return
        for timer, key in stored_data_timers(self._operator, INPUT_TIMER):
            self._register(timer.origin, key, timer.time)
        self._loaded = True

    def is_empty(self) -> bool:
        """Reports whether no key has provisional inputs left."""
        self.load()
        return bool(self._latest <= self._time.passed)

    def add(self, origin: bytes, time: int) -> None:
        """Notes that the current key has inputs of an origin, and sets the timer for those inputs."""
        if len(self._holders) >= self._purge_at:
            self._purge()
        self._register(origin, self._operator.held_key(), time)
        Timer(INPUT_TIMER, DATA_TIME, time, origin=origin).set(self._operator)

    def remove(self, origin: bytes, time: int) -> None:
        """Undoes `add`."""
        key = self._operator.held_key()
        if (undo := self._operator.task.undo) is not None:
            undo.steps.append((self._register, (origin, key, time)))
        if others := [holder for holder in self._holders.pop(origin, ()) if holder != (key, time)]:
            self._holders[origin] = others
        self._time.delete_timer(DATA_TIME, time, Timer(INPUT_TIMER, DATA_TIME, time, origin=origin).name())

    def _register(self, origin: bytes, key: Any, time: int) -> None:
        self._holders.setdefault(origin, []).append((key, time))
        self._latest = max(self._latest, time)

    def _purge(self) -> None:
        passed = self._time.passed
        self._holders = {origin: holders for origin, holders in self._holders.items() if max(at for _, at in holders) > passed}
        self._purge_at = max(FIRST_PURGE, 2 * len(self._holders))

    def withdraw(self, withdrawal: Withdrawal) -> None:
        """Sets a timer for each key that has inputs of the origin. The timers carry out the withdrawal. Timers are used because
        the state for all the timers' keys is fetched in one request, and because checkpoints include timers."""
        self.load()
        origin, version = withdrawal.stamp[:2]
        for key, time in self._holders.get(origin, ()):
            if time > self._time.passed:
                self._time.set_pending_timer(key, Timer(DROP_TIMER, DATA_TIME, PENDING, time, origin, version).name())

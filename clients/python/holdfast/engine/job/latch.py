"""An event that a signal handler may set."""

from __future__ import annotations

from contextlib import suppress
from queue import Empty, SimpleQueue


class Latch:
    """Like threading.Event with one waiter, but `set` takes no lock: a signal handler may have interrupted the lock's holder."""

    def __init__(self) -> None:
        self.clear()

    def clear(self) -> None:
        self._is_set = False
        self._wakeups: SimpleQueue[None] = SimpleQueue()
        self._followers: list[Latch] = []

    def set(self) -> None:
        self._is_set = True
        self._wakeups.put(None)
        for follower in self._followers:
            follower.set()

    def is_set(self) -> bool:
        return self._is_set

    def wait(self, timeout: float) -> bool:
        if not self._is_set:
            with suppress(Empty):
                self._wakeups.get(timeout=timeout)
        return self._is_set

    def follower(self) -> Latch:
        """Returns a new latch that is set whenever this one is."""
        follower = Latch()
        self._followers = [*(earlier for earlier in self._followers if not earlier.is_set()), follower]
        if self._is_set:
            follower.set()
        return follower

"""Notices that a node has fallen silent (docs/internals/protocol.md, 3.10)."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable

TICK = 0.5  # seconds

# When any stream of this process last read a message from each node, by address.
_heard: dict[str, float] = {}


class Silence:
    """Ends a stream whose node has sent nothing for its failover timeout. It counts ticks instead of reading a clock, so that a
    stall of this process, or a call that keeps the interpreter's lock, is not mistaken for a stall of the node. A message on any
    stream to the node counts, because a busy process with many slots can leave one stream unread for seconds."""

    def __init__(self, address: str, end: Callable[[], object]) -> None:
        self._address = address
        self._end = end
        self._timeout = 0.0
        self._closed = threading.Event()
        self._thread = threading.Thread(target=self._count, name="holdfast-silence", daemon=True)

    def heard(self) -> None:
        """Records a message from the node."""
        _heard[self._address] = time.monotonic()

    def limit(self, timeout_ms: int) -> None:
        """Sets the timeout, or turns it off with 0."""
        self._timeout = timeout_ms / 1000
        if timeout_ms and self._thread.ident is None:
            self._thread.start()

    def close(self) -> None:
        self._closed.set()

    def _count(self) -> None:
        newest = None
        quiet = 0.0
        # All streams tick at the same moment, so that the process wakes once for them.
        while not self._closed.wait(TICK - time.monotonic() % TICK):
            heard = _heard.get(self._address)
            if heard != newest:
                newest = heard
                quiet = 0.0
            quiet += TICK
            if 0 < self._timeout <= quiet:
                self._end()
                return

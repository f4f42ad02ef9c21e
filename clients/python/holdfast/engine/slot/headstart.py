"""Lets the tables of a process load before its streams are read."""

from __future__ import annotations

import time

PATIENCE = 2.0  # the seconds for which streams wait for a table without progress: a reader has to connect before its first row
LONGEST = 10.0  # the seconds after its start for which a table may hold up streams


class HeadStart:
    """Pauses the streams of a process while one of its chains reads a table, or waits for one. The values of those streams would
    only have to wait in state. The pause is short and changes no result, so nothing depends on a table that makes no progress.
    Each chain calls from its own thread.
    """

    def __init__(self) -> None:
        self._until = 0.0
        self._loading: set[object] = set()

    def begin(self, chain: object) -> None:
        """Makes streams wait for a chain."""
        self._loading.add(chain)
        self.extend(time.monotonic())

    def extend(self, began: float) -> None:
        """Notes the progress of a table that has been loading since the given value of time.monotonic()."""
        self._until = max(self._until, min(time.monotonic() + PATIENCE, began + LONGEST))

    def end(self, chain: object) -> None:
        """Notes that streams need not wait for a chain any longer, if they did."""
        self._loading.discard(chain)

    def lasts(self) -> bool:
        """Reports whether streams wait."""
        return bool(self._loading) and time.monotonic() < self._until

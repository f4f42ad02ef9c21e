"""Lets the tables of a process load before its streams are read."""

from __future__ import annotations

import time

PATIENCE = 0.2  # the seconds for which streams wait after a table has made progress
LONGEST = 10.0  # the seconds after its start for which a table may hold up streams


class HeadStart:
    """Pauses the streams of a process while its tables load. The values of those streams would only have to wait in state. The
    pause is short and changes no result, so nothing depends on a table that is in another process or makes no progress.
    """

    def __init__(self) -> None:
        self._until = 0.0

    def extend(self, began: float) -> None:
        """Notes the progress of a table that has been loading since the given value of time.monotonic()."""
        self._until = max(self._until, min(time.monotonic() + PATIENCE, began + LONGEST))

    def lasts(self) -> bool:
        """Reports whether streams wait."""
        return time.monotonic() < self._until

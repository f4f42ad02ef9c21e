"""How many records are processed together."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager

SECONDS = 0.05
"""The target time, in seconds, for the functions at the head of a chain to process one run of records. No checkpoint cut can be
made during a run (6.1)."""
GROWTH = 64  # a run is at most this many times longer than the last, which may be a poor sample


class Pace:
    """Processes few records together if functions are slow, and whole batches if they are fast."""

    def __init__(self) -> None:
        self._records = 0  # nothing is known yet

    def records(self, least: int | None) -> int | None:
        """Returns how many records to process together, subject to a minimum. None means all records, because no function could
        take long.
        """
        return None if least is None else max(self._records, least)

    @contextmanager
    def of(self, records: int) -> Iterator[None]:
        """Returns a context manager that times the functions at the head of a chain while they process the given number of
        records.
        """
        began = time.monotonic()
        yield
        took = max(time.monotonic() - began, 1e-6)
        self._records = min(int(records * SECONDS / took), GROWTH * records)

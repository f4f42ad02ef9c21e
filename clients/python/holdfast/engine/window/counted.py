"""The operator for count windows."""

from __future__ import annotations

import dataclasses
from math import gcd
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast.timewindows import TimeWindow

from .operator import WindowOperator
from .parts import BLOCK, Parts
from .plan import Plan


@dataclasses.dataclass(frozen=True)
class CountWindows:
    """Windows of a fixed number of values of a key. A new window starts after every `slide` values."""

    size: int
    slide: int
    event_time = False
    span = 0

    def definition(self) -> job.WindowDefinition:
        return job.WindowDefinition(count=self.size, count_slide=self.slide)


class CountedWindows(WindowOperator):
    """Count windows. Blocks of values take the place of slices, and the values' sequence numbers take the place of timestamps."""

    _windows: CountWindows
    _fields = BLOCK

    def __init__(self, plan: Plan) -> None:
        super().__init__(plan)
        self.time_domains, self._block = (), gcd(self._windows.size, self._windows.slide)

    def process_element(self, value: Any, argument: int = 0) -> None:
        """Counts each version of a provisional result as a value. A revision that has lost its stamp is late."""
        if self._former is not None:
            self._migrate()
        label, time = self._label(argument), self._task.timestamp() or 0
        if label is not None and label.revision and label.stamp is None:
            self._add_late(value, time)
        else:
            self._add_value(value, time)

    def _add_value(self, value: Any, time: int) -> None:
        size, slide, held = self._windows.size, self._windows.slide, self._state.to_change()
        number = held[max(held)][0] if held else 0
        start = number - number % self._block
        _, first, last, part = held.get(start, (0, time, time, None))
        part, number = self._contents.add(value, number, part), number + 1
        held[start] = number, min(first, time), max(last, time), part
        self._save(held, part)
        if number % slide == 0:
            blocks = [held[start] for start in sorted(held) if start >= number - size]
            window = TimeWindow(min(block[1] for block in blocks), max(block[2] for block in blocks) + 1)
            contents = window, [block[3] for block in blocks], number - size, number
            self._task.send((window.end - 1, None), self._run_unit, self._operator, self._describe, self._compute, *contents)
            for start in [start for start in held if start < number + slide - size]:
                del held[start]
                self._contents.discard(start, start + self._block)
            self._state.put(held)

    def _add_former_parts(self, held: Parts, parts: dict[int, Any], timer: int) -> None:
        for start, (first, last, part) in parts.items():
            held[start] = min(start + self._block, timer), first, last, self._accumulators.of_former(part)

"""The speed shortcut of holds."""

from __future__ import annotations

from typing import Any

from holdfast.engine.chain.builtin import Each
from holdfast.engine.chain.shortcuts import Shortcuts
from holdfast.engine.records.stamps import PLAIN

from .hold import Hold


class FastHold(Hold, Shortcuts):
    def bypass(self, take: Each) -> Each:
        """Passes on a value without a label, which needs no key and no state unless it could overtake a held value."""
        task, origins, counts, emitted = self._task, self._task.origins, self._counts, self._emitted

        def handle(value: Any) -> None:
            label = task.envelope[1]
            if label is not PLAIN and (label is not None or origins.has_labels):
                return take(value)
            if self._keeps_order and not self._inputs.is_empty():
                return take(value)
            counts[emitted] += 1
            self._out(value)

        return take if task.copy.co_partitioned else handle

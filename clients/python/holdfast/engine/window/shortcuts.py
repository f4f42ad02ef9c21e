"""What the speed shortcuts of windows share. A kind of window needs none of this."""

from __future__ import annotations

import itertools
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from operator import attrgetter
from typing import Any

from holdfast.engine.chain.builtin import Each
from holdfast.engine.chain.shortcuts import Combine, Shortcuts
from holdfast.engine.state.workingcopy import Entry
from holdfast.errors import USER_CODE
from holdfast.functions import RuntimeContext
from holdfast.timers import BEGIN_OF_TIME

from .contents import FARTHEST
from .kind import TimeKind
from .operator import NUMBER_BYTES

Span = tuple[int, int]
"""The earliest and the latest time of some values."""


def grouped(column: Iterable[Any], items: Iterable[int]) -> dict[Any, list[int]]:
    """Groups the items by their rows' values in the given column."""
    groups = defaultdict(list)
    for value, item in zip(column, items):
        groups[value].append(item)
    return groups


def rows_by(column: Iterable[Any]) -> dict[Any, list[int]]:
    """Returns the indexes at which each value of a column occurs."""
    return grouped(column, itertools.count())


class WindowShortcuts(TimeKind, Shortcuts):
    """Adds values that are on time in place, or a batch of them at once."""

    def open(self, runtime_context: RuntimeContext) -> None:
        super().open(runtime_context)
        self._next_time: Callable[[], int] = self._own_time

    def take_times(self, times: Sequence[int]) -> None:
        """Receives the timestamps of the next values, for `value_handler`. A value with a label has the lowest one."""
        self._next_time = iter(times).__next__

    def _own_time(self) -> int:
        return self._lifetime.time_of_value() if self._task.current_label() is None else BEGIN_OF_TIME

    def value_handler(self, take: Each, argument: int) -> Each:
        if not self._in_event_time or self._plan.early or self._contents.keeps_values:
            return take
        handle = self._in_place_handler(take)

        def after_migrating(value: Any) -> None:
            self._migrate()
            handle(value)

        return handle if self._former is None else after_migrating

    def _in_place_handler(self, take: Each) -> Each:
        """Returns a fast handler for the case in which an on-time value changes nothing but an accumulator."""
        return take

    def reads_values(self) -> bool:
        return not self._accumulators.only_counts or self.late_tag is not None

    def combiner(self, argument: int) -> Combine | None:
        plain = self._in_event_time and not self._plan.early and len(self._operator.tables) == 1 and self._accumulators.combines
        return self._combine if plain else None

    def _combine(self, entries: Sequence[Entry], values: list[Any], times: Sequence[int]) -> bool:
        """Adds the values of a batch by key and part. If any value might be late or might fail, returns False and leaves the
        batch to `process_element`."""
        earliest, latest = min(times), max(times)
        if earliest <= max(self._time.reached, self._lifetime.discarded_through, -FARTHEST):
            return False
        if latest >= FARTHEST - self._windows.span:
            return False
        return self._add_all(entries, values, times, (earliest, latest))

    def _add_all(self, entries: Sequence[Entry], values: list[Any], times: Sequence[int], span: Span) -> bool:
        """Adds the values if they are all on time. Otherwise changes nothing and returns False."""
        try:
            changes = self._changes(entries, values, times, span)
        except USER_CODE:
            return False  # the error recurs later, with the record that causes it
        if changes is not None:
            self._apply(changes, values, times)
        return changes is not None

    def _changes(self, entries: Sequence[Entry], values: list[Any], times: Sequence[int], span: Span) -> list[Any] | None:
        """Computes the changes that values cause, for `_apply`, without applying those changes. Returns None if the values must
        be handled one by one.
        """
        return None

    def _apply(self, changes: list[Any], values: list[Any], times: Sequence[int]) -> None:
        """Applies the changes. Nothing here can fail."""

    def _has_room(self, entries: Iterable[Entry], parts: int) -> bool:
        """Reports whether each key can take the given number of additional numeric parts and still stay far below the size limit.
        """
        most = max(map(len, filter(None, map(attrgetter("value"), entries))), default=0) + parts
        return most * (self._format.head_bytes + NUMBER_BYTES * len(self._plan.aggregates)) <= self._table.most() // 2

"""Speed shortcuts that fire many timers with one call. They have the effect of the rule in `firing`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import TYPE_CHECKING, Any

from holdfast.timers import EVENT_TIME

from .envelope import OF_RECORD
from .firing import Firing
from .operatortime import DecodedTimer
from .shortcuts import Series, Sweep
from .timerkeys import in_timer_order
from .timerqueue import SWEPT, Group, Item, Timers

if TYPE_CHECKING:
    from .operators import Operator


def firing_of(operator: Operator, timers: Timers) -> Firing:
    """Returns the fastest Firing for some timers. Only an operator with `Shortcuts` has groups, sweeps or series."""
    in_bulk = timers.domain is EVENT_TIME and (timers.groups or operator.time.sweep or operator.time.series)
    return BulkFiring(operator, timers) if in_bulk else Firing(operator, timers)


class BulkFiring(Firing):
    """Takes the timers that can fire together out of the queue, and leaves the others to the rule."""

    def _due(self, until: int) -> Iterator[Item]:
        time, timers, task = self._operator.time, self._timers, self._task
        allowed = task.undo is None and not task.copy.co_partitioned
        sweep, series = (time.sweep, time.series) if allowed else (None, None)
        unswept = None  # a time whose timers have to fire one by one
        for item in super()._due(until):
            fired = False
            if item in timers.groups:
                fired = True
                if sweep is not None:
                    self._fire_group(sweep, item)
                if item in timers.groups:
                    timers.dissolve(item)
            elif sweep or series:
                timer = self._page[item] = self._page.get(item) or time.decode_timer(item)
                timestamp, name, _ = timer
                is_plain = not name and timer != self._previous
                if is_plain and sweep and timestamp != unswept:
                    fired = self._fire_sweep(sweep, item, timestamp)
                    unswept = None if fired else timestamp
                elif is_plain and series and timestamp <= time.data_time:
                    fired = self._fire_series(series, item, timestamp)
                    series = series if fired else None
            task.envelope = OF_RECORD
            if not fired:
                yield item

    def _decode_all(self, items: list[bytes]) -> list[DecodedTimer]:
        page, decode = self._page, self._operator.time.decode_timer
        return [page.get(item) or decode(item) for item in items]

    def _finish(self, items: list[bytes], decoded: list[DecodedTimer], count: int) -> bool:
        """Deletes the first `count` timers, which have fired, and requeues the rest. If none has fired, it returns False, and
        leaves the first one to the rule."""
        self._timers.delete_all(items[:count])
        self._timers.requeue(items[count or 1 :])
        if count:
            self._previous, self._previous_item = decoded[count - 1], items[count - 1]
        return count > 0

    def _fire_series(self, series: Series, first: bytes, timestamp: int) -> bool:
        """Fires a timer together with the following ones that data time has passed."""
        self._begin(timestamp)
        time, keeper = self._operator.time, self._keeper
        items = [first, *self._timers.take_next(time.data_time, keeper.series_length)]
        decoded = self._decode_all(items)
        unnamed = [(at, key) for at, _, key in takewhile(lambda timer: not timer[1], decoded)]
        self._fetch({key for _, key in unnamed})
        count = series(unnamed)
        keeper.fired_since_pause += count
        keeper.series_length = min(2 * count, SWEPT)
        if count and self._input_has_ended:
            time.fired_through = max(time.fired_through, unnamed[count - 1][0])
        return self._finish(items, decoded, count)

    def _fire_sweep(self, sweep: Sweep, first: bytes, timestamp: int) -> bool:
        """Fires a timer together with other timers that have the same timestamp."""
        self._begin(timestamp)
        items = [first, *self._timers.take_others(timestamp)]
        decoded = self._decode_all(items)
        _, names, keys = zip(*decoded)
        are_plain = not any(names) and len(set(keys)) == len(items)
        return self._finish(items, decoded, self._sweep_keys(sweep, timestamp, keys) if are_plain else 0)

    def _fire_group(self, sweep: Sweep, head: Item) -> None:
        """Fires a group together with the other timers that have the same timestamp. The timers that have to fire one by one stay
        in the group."""
        timers = self._timers
        timestamp, keys, _ = timers.groups[head]
        if not timers.knows_all(timestamp):
            return
        items = timers.take_all(timestamp)
        others = self._decode_all(items)
        if any(name for _, name, _ in others):
            return timers.requeue(items)
        timers.delete_all(items)  # a flush sets the unfired ones again
        keys[:] = in_timer_order(keys + [key for _, _, key in others], self._operator.keys.codec.encode)[::-1]
        while keys:
            self._begin(timestamp)
            count = self._sweep_keys(sweep, timestamp, keys[: -SWEPT - 1 : -1]) if head in timers.groups else 0
            self._task.envelope = OF_RECORD
            if not count:
                return
            del keys[-count:]

    def _sweep_keys(self, sweep: Sweep, timestamp: int, keys: Sequence[Any]) -> int:
        """Lets the operator handle the timers of some keys, and sets their next timers. Returns the number of timers handled."""
        (table,) = self._operator.tables
        if not all(entries := table.find(keys)):
            self._fetch(set(keys))
            entries = table.find(keys)
        count, next_timers = sweep(timestamp, entries)
        for time, waking in next_timers.items():
            self._timers.set_all(Group(time, waking, self._operator.time.items))
        self._keeper.fired_since_pause += count
        return count

"""The timers of one operator and domain, in the order in which they fire.

The nodes store the timers. This module holds only the timer changes that a node may not have stored yet, and the due timers that
have not fired. As long as the working copy holds all keys, this module also holds all timers."""

from __future__ import annotations

import heapq
from bisect import bisect_left
from collections.abc import Callable, Iterator
from itertools import filterfalse, islice
from typing import Any, NamedTuple

from holdfast.engine.state.workingcopy import DELETE, PUT, Columns, Entry, Table, Values, WorkingCopy
from holdfast.engine.statecodec.codec import BYTES
from holdfast.engine.statecodec.keys import Keys
from holdfast.timers import BEGIN_OF_TIME, END_OF_TIME, Domain, TimeDomain

from .timerkeys import ahead_of, behind, read_timer

SWEPT = 256  # how many timers are dequeued together; after an event, the rest are put back
MERGED = 16  # sort instead of using the heap, unless sorted timers outnumber the heap's by this factor
TRIM_FROM = 10_000  # with more remembered changes than this, those that the node has stored are dropped
NEVER = END_OF_TIME + 1
Item = Any
"""Identifies a timer by its key or, in a co-partitioned subtask, by its key and key group."""


class Due(NamedTuple):
    """The due timers that a node has returned."""

    timers: list[bytes]
    groups: list[int]  # in a co-partitioned subtask, the key group of each timer
    next: int | None  # the time of the first timer that is not included

    def through(self, until: int) -> Due:
        """Returns only the timers up to the given time."""
        count = bisect_left(self.timers, True, key=lambda timer: read_timer(timer)[0] > until)
        if count == len(self.timers):
            return self
        return Due(self.timers[:count], self.groups[:count], read_timer(self.timers[count])[0])


Ask = Callable[[Table, "int | None", bytes], Due]
"""Requests a state's timers up to the given time, starting after the given timer. A time of None means the node's clock."""


class Group(NamedTuple):
    """Timers with the same timestamp that are set but not yet in the table. Timers that fire before a flush are never sent to the
    node.
    """

    timestamp: int
    keys: list[Any]  # in the working copy's form; may repeat, or already have this timer
    items: Callable[[int, list[Any]], list[bytes]]  # makes their timers


class TimerValues(Values):
    """Timers have none."""

    key_room = 1024

    def columns(self, entries: list[Entry]) -> tuple[list[Entry], Columns]:
        return entries, (bytes([DELETE if entry.value is None else PUT for entry in entries]), [0] * len(entries), b"")


class Timers:
    """The timers of one operator and domain."""

    def __init__(self, domain: Domain, name: str, state_id: int, copy: WorkingCopy) -> None:
        self.domain, self.table = domain, Table(name, state_id, TimerValues(BYTES), Keys(), copy)
        copy.tables.append(self.table)
        self.next = BEGIN_OF_TIME  # no timer known only to the node is due before this time
        self._until = BEGIN_OF_TIME - 1  # all timers up to this time were requested
        self._ahead: dict[int, list[Item]] = {}  # later timers by time, some of which are being flushed
        self._times: list[int] = []  # a heap of those times
        self._trim_at = TRIM_FROM
        self._complete = domain is not TimeDomain.PROCESSING_TIME  # no timer was forgotten, and the node's clock does not matter
        self._due: set[Item] = set()
        self._order: list[Item] = []  # a heap; items that have left the set are ignored
        self._sorted: list[Item] = []  # the same for timers that became due together, the earliest one last
        self._limit: Item | None = None  # the last timer that may fire before more are requested
        self.groups: dict[Item, Group] = {}  # keyed by an item that sorts before the other timers of its time
        copy.before_take.append(self._dissolve_all)

    def set(self, item: Item, timestamp: int) -> bool:
        """Sets a timer. Returns True if it is already due."""
        if not self._put(item, b""):
            return False  # it is set
        if timestamp > self._until:
            self._ahead_at(timestamp).append(item)
            return False
        self._add(item)
        return True

    def set_all(self, group: Group) -> None:
        """Sets several timers with the same timestamp, outside of any unit."""
        if (head := ahead_of(group.timestamp)) in self.groups:
            self.groups[head].keys.extend(group.keys)
        else:
            self.groups[head] = group
            self._schedule([head], group.timestamp)

    def _schedule(self, items: list[bytes], timestamp: int) -> None:
        if timestamp > self._until:
            self._ahead_at(timestamp).extend(items)
        else:
            self.requeue(items)

    def is_due(self, timestamp: int) -> bool:
        """Reports whether a timer for this time would be due at once."""
        return timestamp <= self._until

    def _dissolve_all(self) -> None:
        """Records the timers that `set_all` has held back, so that they are flushed to the node."""
        for head in sorted(self.groups):
            self.dissolve(head)

    def dissolve(self, head: Item) -> None:
        """Turns the rest of a group into ordinary timers."""
        timestamp, keys, items = self.groups.pop(head)
        self._due.discard(head)
        new = [entry for entry in self._entries(sorted(items(timestamp, list(dict.fromkeys(keys))))) if entry.value is None]
        self.table.put_all(new, b"")
        self._schedule([entry.key for entry in new], timestamp)

    def knows_all(self, timestamp: int) -> bool:
        """Reports whether the node has returned all timers for a timestamp that `due` has reached."""
        return self._limit is None or self._limit > behind(timestamp)

    def _entries(self, items: list[bytes]) -> list[Entry]:
        known = self.table.entries
        return [known.get(item) or known.setdefault(item, Entry(item, None)) for item in items]

    def _ahead_at(self, timestamp: int) -> list[Item]:
        if timestamp not in self._ahead:
            self._ahead[timestamp] = []
            heapq.heappush(self._times, timestamp)
        if timestamp < self.next:
            self.next = timestamp
        return self._ahead[timestamp]

    def take_others(self, timestamp: int) -> list[bytes]:
        """Removes and returns up to SWEPT more timers with the timestamp that `due` has reached."""
        last, order, together = behind(timestamp), self._order, self._sorted
        last = last if self._limit is None else min(last, self._limit)
        if order and order[0] <= last:
            if len(order) * MERGED < len(together):
                return list(islice(self._take(last), SWEPT))
            together += order
            together.sort(reverse=True)
            order.clear()
        first = bisect_left(together, True, max(len(together) - SWEPT, 0), key=last.__ge__)
        items = list(filter(self._due.__contains__, dict.fromkeys(reversed(together[first:]))))
        del together[first:]
        self._due.difference_update(items)
        return items

    def take_next(self, until: int, count: int) -> list[bytes]:
        """Removes and returns up to `count` timers that follow the one that `due` has reached, and are not after a time."""
        last = behind(until)
        return list(islice(self._take(last if self._limit is None else min(last, self._limit)), count))

    def take_all(self, timestamp: int) -> list[bytes]:
        """Removes and returns all remaining timers with the timestamp that `due` has reached."""
        return list(self._take(behind(timestamp)))

    def requeue(self, items: list[Item]) -> None:
        """Puts back timers that were removed but have not fired, so that they are due again."""
        self._due.update(items)
        for item in items:
            heapq.heappush(self._order, item)

    def delete_all(self, items: list[bytes]) -> None:
        """Deletes timers that were dequeued and have fired. It runs outside of any unit."""
        self.table.put_all(self._entries(items), None)

    def delete(self, item: Item) -> None:
        if self.groups and (head := ahead_of(read_timer(item)[0])) in self.groups:
            self.dissolve(head)
        self._put(item, None)
        if item in self._due:
            self._due.remove(item)
            if self.table.undo is not None:
                self.table.undo.steps.append((self._requeue_one, (item,)))

    def has_due(self) -> bool:
        """Reports whether any due timer has not fired yet."""
        return bool(self._due)

    def _put(self, item: Item, value: bytes | None) -> bool:
        """Records a change for the node. Returns False if the timer is known to be unchanged."""
        table, key = self.table, item if type(item) is bytes else item[::-1]
        if (entry := table.entries.get(key)) is None:
            entry = table.entries[key] = Entry(key, None)
        elif value is not None and entry.value is not None:
            return False
        if table.undo is not None:
            table.undo.entry(table, entry)
        entry.value = value
        if entry.generation != table.generation:  # Table.put, inlined to save a call
            entry.generation = table.generation
            table.dirty.append(entry)
        return True

    def _add(self, item: Item) -> None:
        if item not in self._due:
            self._due.add(item)
            heapq.heappush(self._order, item)
            if self.table.undo is not None:
                self.table.undo.steps.append((self._due.discard, (item,)))

    def _requeue_one(self, item: Item) -> None:
        self._due.add(item)
        heapq.heappush(self._order, item)

    def _enqueue_all(self, items: list[Item]) -> None:
        self._due.update(items)
        self._sorted += items
        self._sorted.sort(reverse=True)

    def due(self, until: int, ask: Ask, on_page: Callable[[list[Item]], None]) -> Iterator[Item]:
        """Yields and removes, in order, the timers up to the given time, including timers that are set during the iteration.
        `on_page` is called with each page.
        """
        after, more = b"", self.next <= until
        by_clock = self.domain is TimeDomain.PROCESSING_TIME and until < END_OF_TIME
        if more:
            more = not (self._complete and self.table.copy.has_all_keys())
            self._enqueue_unstored(until, self.table.acknowledged if more else 0)
        self._until = max(self._until, until)
        while more:
            stored = self.table.acknowledged
            page = ask(self.table, None if by_clock else until, after)
            if by_clock:
                page = page.through(until)  # the node's clock has advanced, but timers set here meanwhile come first
            items = list(zip(page.timers, page.groups)) if page.groups else page.timers
            new = [item for item in items if item not in self._due and not self._unstored_entry(item, stored)]
            self._enqueue_all(new)
            on_page(new)
            more = page.next is not None and page.next <= until and bool(items)
            if more:
                after = page.timers[-1]
                self._limit = (after, 1 << 31) if page.groups else after
                yield from self._take(self._limit)
            elif page.next is not None:
                self.next = min(self.next, page.next)
        self._limit = None
        yield from self._take(None)

    def _enqueue_unstored(self, until: int, stored: int) -> None:
        """Marks as due the timers up to the given time that the node has not stored yet, because they were set after the
        generation `stored`. The other due timers come from the node.
        """
        times, passed = self._times, []
        while times and times[0] <= until:
            passed += self._ahead.pop(heapq.heappop(times))
        unstored = [item for item in passed if (entry := self._unstored_entry(item, stored)) and entry.value is not None]
        unstored += self.groups.keys() & passed
        self._enqueue_all(list(filterfalse(self._due.__contains__, unstored)))
        if len(self.table.entries) > self._trim_at:
            self._trim()
        self.next = self._times[0] if self._times else NEVER

    def _trim(self) -> None:
        """Forgets the changes that the node has stored. As long as all timers are known locally, the timers that are still set
        are kept.
        """
        table = self.table
        self._complete &= table.copy.has_all_keys()
        for entry in [entry for entry in table.entries.values() if entry.generation <= table.acknowledged]:
            if entry.value is None or not self._complete:
                del table.entries[entry.key]

        def known(item: Item) -> bool:
            return item in self.groups or (item if type(item) is bytes else item[::-1]) in table.entries

        self._ahead = {time: kept for time, items in self._ahead.items() if (kept := list(filter(known, items)))}
        self._times = sorted(self._ahead)
        self._trim_at = max(TRIM_FROM, 2 * len(table.entries))

    def _unstored_entry(self, item: Item, stored: int) -> Entry | None:
        """Returns a timer's entry if the timer has changed since the generation `stored`, and otherwise None."""
        entry = self.table.entries.get(item if type(item) is bytes else item[::-1])
        return entry if entry is not None and entry.generation > stored else None

    def _take(self, last: Item | None) -> Iterator[Item]:
        order, together = self._order, self._sorted
        while order or together:
            in_heap = not together or order and order[0] < together[-1]
            if last is not None and (order[0] if in_heap else together[-1]) > last:
                return
            item = heapq.heappop(order) if in_heap else together.pop()
            if item in self._due:
                self._due.remove(item)
                yield item

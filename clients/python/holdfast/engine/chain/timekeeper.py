"""Time in a chain: its watermark, and the timers of its operators (docs/internals/protocol.md, 15).

The nodes store the timers. This module holds only the timer changes that a node may not have stored yet, and the due timers that
have not fired. As long as the working copy holds all keys, this module also holds all timers."""

from __future__ import annotations

import heapq
from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import filterfalse, islice, takewhile
from typing import Any, NamedTuple

from holdfast.engine.probe.totals import moment
from holdfast.engine.records.failures import Unit
from holdfast.engine.state.workingcopy import DELETE, NO_ENTRY, PUT, Columns, Entry, Table, Values, WorkingCopy
from holdfast.engine.statecodec.codec import BYTES
from holdfast.engine.statecodec.keys import NULL, Keys
from holdfast.errors import USER_CODE, Failure, StateError
from holdfast.timers import BEGIN_OF_TIME, DATA_TIME, END_OF_TIME, EVENT_TIME, PENDING, TimeDomain

from .timerkeys import ahead_of, behind, in_timer_order, read_timer, timer_key, timer_keys, type_name, type_of
from .units import fatal

PAGE = 4096  # how many timers are fetched at a time, with the state of their keys
SWEPT = 256  # how many timers are dequeued together; after an event, the rest are put back
MERGED = 16  # sort instead of using the heap, unless sorted timers outnumber the heap's by this factor
TRIM_FROM = 10_000  # with more remembered changes than this, those that the node has stored are dropped
LONGEST_NAME = 200  # characters
MOST_AT_END = 1000  # after the final watermark, a key may set at most this many event timers
NEVER = END_OF_TIME + 1
SCALAR = {"int64": "int", "float64": "float", "bool": "bool"}  # maps the nodes' key type names to the names that timers use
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
Sweep = Callable[[int, list[Entry]], "tuple[int, dict[int, list[Any]]]"]
"""Handles the event timers for one timestamp, given the entries of the timers' keys in order. The handler stops after a timer if
the attempt has an event. Returns the number of timers handled, which may be 0, and the keys that need another timer, grouped by
that timer's time."""
Series = Callable[[list[tuple[int, Any]]], int]
"""Handles unnamed event timers that data time has passed, given their times and keys in order. The handler sets no timers, and
stops after a timer if the attempt has an event. Returns the number of timers handled, which may be 0."""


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

    def __init__(self, domain: Any, name: str, state_id: int, copy: WorkingCopy) -> None:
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
        copy.before_take.append(self._write)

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
            self.take_back(items)

    def is_due(self, timestamp: int) -> bool:
        """Reports whether a timer for this time would be due at once."""
        return timestamp <= self._until

    def _write(self) -> None:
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

    def take_back(self, items: list[Item]) -> None:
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
                self.table.undo.steps.append((self._back, (item,)))

    def waiting(self) -> bool:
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

    def _back(self, item: Item) -> None:
        self._due.add(item)
        heapq.heappush(self._order, item)

    def _all_back(self, items: list[Item]) -> None:
        self._due.update(items)
        self._sorted += items
        self._sorted.sort(reverse=True)

    def due(self, until: int, ask: Ask, turn: Callable[[list[Item]], None]) -> Iterator[Item]:
        """Yields and removes, in order, the timers up to the given time, including timers that are set during the iteration.
        `turn` is called with each page.
        """
        after, more, by_clock = b"", self.next <= until, self.domain is TimeDomain.PROCESSING_TIME
        if more:
            more = not (self._complete and self.table.copy.has_all_keys())
            self._begin(until, self.table.acknowledged if more else 0)
        self._until = max(self._until, until)
        while more:
            stored = self.table.acknowledged
            page = ask(self.table, None if by_clock else until, after)
            if by_clock:
                page = page.through(until)  # the node's clock has advanced, but timers set here meanwhile come first
            items = list(zip(page.timers, page.groups)) if page.groups else page.timers
            new = [item for item in items if item not in self._due and not self._leaving(item, stored)]
            self._all_back(new)
            turn(new)
            more = page.next is not None and page.next <= until and bool(items)
            if more:
                after = page.timers[-1]
                self._limit = (after, 1 << 31) if page.groups else after
                yield from self._take(self._limit)
            elif page.next is not None:
                self.next = min(self.next, page.next)
        self._limit = None
        yield from self._take(None)

    def _begin(self, until: int, stored: int) -> None:
        """Marks as due the timers up to the given time that the node has not stored yet, because they were set after the
        generation `stored`. The other due timers come from the node.
        """
        times, passed = self._times, []
        while times and times[0] <= until:
            passed += self._ahead.pop(heapq.heappop(times))
        leaving = [item for item in passed if (entry := self._leaving(item, stored)) and entry.value is not None]
        leaving += self.groups.keys() & passed
        self._all_back(list(filterfalse(self._due.__contains__, leaving)))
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

    def _leaving(self, item: Item, stored: int) -> Entry | None:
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


class OperatorTime:
    """The watermark and the timers of one operator, as its function sees them."""

    def __init__(self, operator: Any, task: Any) -> None:
        self._operator, self._task = operator, task
        self.timers: dict[Any, Timers] = {}  # by TimeDomain, and DATA_TIME
        self.reached = self.data_time = BEGIN_OF_TIME  # the times up to which timers are firing or have fired
        self.fired_through = BEGIN_OF_TIME  # the latest event timer that the final watermark has fired
        self.passed = BEGIN_OF_TIME  # the data time whose timers have all fired
        self.final_through = BEGIN_OF_TIME  # data time, frozen while it catches up, so that new results do not overtake held ones
        self._lag = 0  # how far its data time trails the subtask's, since upstream results may change
        self._ends_with_watermark = False
        self.loading = False  # it waits for its table, and none of its timers fires
        self.call: Callable[[int, Any, str], None] | None = None  # fires a timer of the current key
        self.sweep: Sweep | None = None  # fires many event timers at once
        self.series: Series | None = None
        self.waiting: Any = None  # the Waiting object of a user function with event timers
        self.check_restored: Callable[[], None] | None = None  # of a window or a join
        self._builtin = False
        self._key_type: str | None = None  # the key type as timers name it, once a timer was set
        self._set_at_end: dict[Any, int] = {}  # by the keys

    def serve(self, function: Any, data_timers: int | None) -> None:
        """Sets this object up for a window or a join. The argument is the id of the operator's `$data-time` state, if the job has
        that state.
        """
        self._builtin, self.loading = True, function.waits_for_tables
        self.check_restored = function.check_restored
        if data_timers is not None:
            self.timers[DATA_TIME] = Timers(DATA_TIME, DATA_TIME, data_timers, self._task.copy)
            self._lag = self._operator.flow.lag if self._task.withdraws else 0
            self._ends_with_watermark = function.ends_with_watermark

    def move_data_time(self, watermark: int, data_time: int | None, lagged: bool) -> None:
        """Adopts the times of the subtask. `lagged` says that the operator's data time was behind its watermark."""
        if data_time is None or DATA_TIME not in self.timers or self._ends_with_watermark and watermark == END_OF_TIME:
            data_time = watermark
        data_time = min(data_time, watermark)
        self.data_time = max(self.data_time, data_time if data_time == END_OF_TIME else data_time - self._lag)
        if not lagged:
            self.final_through = self.data_time

    def timestamp(self) -> int | None:
        return self._task.timestamp()

    def watermark(self) -> int:
        reached: int = max(self.reached, self._task.time.watermark)
        return reached if self.waiting is None else self.waiting.watermark(reached)

    def processing_time(self) -> int:
        return self._task.copy.now()

    def set_timer(self, domain: Any, timestamp: int, name: str) -> None:
        event = domain is EVENT_TIME
        if event and self.reached == END_OF_TIME and not self._builtin and not self._may_set_at_end():
            return
        due = (self.timers.get(domain) or self._timers(domain)).set(self._item(timestamp, name), timestamp)
        if due and domain is not DATA_TIME and not (event and self._task.strict):
            self._task.time.overdue()
        if event and self.waiting is not None:
            self.waiting.add_timer(timestamp, name)

    def set_event_timers(self, timestamps: Iterable[int]) -> None:
        """Sets a join's timers for the current key, at times that are ahead of the watermark."""
        timers, operator = self.timers[EVENT_TIME], self._operator
        if self._task.copy.co_partitioned:
            for timestamp in timestamps:
                self.set_timer(EVENT_TIME, timestamp, "")
            return
        key, type_ = operator.encoded_key(), self._type()
        for timestamp in timestamps:
            timers.set(timer_key(timestamp, key, "", type_), timestamp)

    def note_clock_stamp(self, timestamp: int) -> None:
        """Warns that the time of a processing-time timer becomes the event time for a downstream window or join."""
        tally = self._task.totals.of(self._operator.uid)
        if "clock-as-event-time" not in tally.notices:
            tally.notice("clock-as-event-time", (
                f"a processing-time timer has emitted a value with the clock's time, {moment(timestamp)}. Windows and joins "
                "after it treat that as the value's event time, not the time of any record. Use an event-time timer instead"
            ))

    def set_release_timer(self, timestamp: int, name: str) -> None:
        """Sets the internal timer that releases waiting records. The function never sees this timer."""
        self.timers[EVENT_TIME].set(self._item(timestamp, name), timestamp)
        if not self._task.strict:
            self._task.time.overdue()

    def set_pending_timer(self, key: Any, name: str) -> None:
        """Sets a timer for the end of the batch, without a current key. The key is in the working copy's form."""
        self.timers[DATA_TIME].set(self._item(PENDING, name, held=key), PENDING)

    def set_timers(self, timestamp: int, keys: list[Any]) -> None:
        """Sets a window's event timer for each of the keys, which are in the working copy's form."""
        timers, operator = self.timers[EVENT_TIME], self._operator
        if self._task.undo is None and not self._task.copy.co_partitioned and not timers.is_due(timestamp):
            return timers.set_all(Group(timestamp, keys, self.items))
        for key in keys:
            operator.key, operator.tables[0].current = key, operator.tables[0].entries[key]
            self.set_timer(EVENT_TIME, timestamp, "")

    def items(self, timestamp: int, keys: list[Any]) -> list[bytes]:
        """Returns the unnamed timers of the given keys for one timestamp."""
        return timer_keys(timestamp, map(self._operator.keys.codec.encode, keys), self._type())

    def _type(self) -> str:
        """Returns the type of the keys as the timers name it."""
        keys = self._operator.keys
        if keys.known_type is None:  # only None has come
            return ""
        if self._key_type is None:
            plain = self._builtin and keys.is_known_at_restore(self._task.checkpoints)  # as other clients have it
            self._key_type = "" if plain else type_name(keys.known_type)
        return self._key_type

    def _may_set_at_end(self) -> bool:
        """Counts a timer that is set after the final watermark, and reports whether the key may still set the timer. The number
        is limited because such timers fire immediately, and so could set new timers forever.
        """
        if self.watermark() < END_OF_TIME:  # records still wait
            return True
        key = self._operator.held_key()
        count = self._set_at_end[key] = self._set_at_end.get(key, 0) + 1
        if count > MOST_AT_END:
            self._task.totals.of(self._operator.uid).notice("timers-at-end", (
                f"the input has ended, and the timers of the key {self._operator.current_key()!r:.60} keep setting new ones. "
                f"After {MOST_AT_END} for one key further ones are ignored, so that the job ends. To stop earlier, set no timer "
                "when current_watermark() is 2**63 - 1"
            ))
        return count <= MOST_AT_END

    def delete_timer(self, domain: Any, timestamp: int, name: str) -> None:
        self._timers(domain).delete(self._item(timestamp, name))
        if domain is EVENT_TIME and self.waiting is not None:
            self.waiting.remove_timer(timestamp, name)

    def delete_former_timer(self, domain: TimeDomain, timestamp: int) -> None:
        """Deletes a window timer that an earlier release has set. Such timers always included their key's type."""
        self._timers(domain).delete(self._item(timestamp, "", former=True))

    def _timers(self, domain: Any) -> Timers:
        try:
            return self.timers[domain]
        except KeyError:
            uid, what = self._operator.uid, domain.name.lower().replace("_", " ")
            raise StateError(
                f"operator {uid!r} has no timers of {what}: its function needs on_timer and a keyed stream"
            ) from None

    def _item(self, timestamp: int, name: str, former: bool = False, held: Any = None) -> Item:
        """Returns a timer of the current key, or of the key `held`."""
        operator, keys = self._operator, self._operator.keys
        if held is None:
            if operator.keyless:
                raise StateError("timers belong to a key, but this value has no key")
            held = operator.held_key()
        if name and ("\0" in name or len(name) > LONGEST_NAME):
            raise StateError(f"the name of a timer may have at most {LONGEST_NAME} characters, and no NUL: {name!r:.100}")
        type_ = type_name(keys.known_type) if former else self._key_type
        if type_ is None:
            type_ = self._type()
        if not self._task.copy.co_partitioned:
            return timer_key(timestamp, keys.codec.encode(held), name, type_)
        return timer_key(timestamp, keys.codec.encode(held[1]), name, type_), held[0]


def timer_unit(operator: Any, timestamp: int, domain: Any, name: str) -> Unit:
    """Describes a timer of the current key on which user code has failed."""
    said = "processing time" if domain is TimeDomain.PROCESSING_TIME else "event time"
    content = {"timer": {"timestamp": timestamp, "domain": said, "name": name}}
    return Unit("timer", operator.uid, operator.current_key(), f"the timer of {timestamp}", content, timestamp)


class Timekeeper:
    """Holds the watermark of a chain and fires its timers, operator by operator, between two records."""

    def __init__(self, task: Any, ask: Ask) -> None:
        self._task, self._ask = task, ask
        self.watermark = BEGIN_OF_TIME  # the newest watermark whose timers have fired
        self.pause: Callable[[bool], None] = lambda _: None
        """Called between two timers if there are events, since a cut may be made there. It is also called, with True, before a
        group of timers fires.
        """
        self.events: Any = ()  # of the attempt
        self.notice: Callable[[], None] = lambda: None  # called when a timer is due before the next record
        self.near_limit = False  # a window holds too much state that only revisions need
        self.has_room = True  # whether the node has room for more provisional values
        self.tables_ended = False  # the as-of join at the head of the chain gets no more rows
        self._operators: list[Any] = []  # in the order of the chain
        self._overdue = self.fired = False
        self._in_turn = 0  # timers that have fired since the last pause
        self._series_length = SWEPT  # it shrinks if events interrupt a series, so that few timers are put back

    def add(self, operator: Any) -> None:
        """Adds an operator with timers. The operators downstream of that operator must be added first."""
        if operator not in self._operators:
            self._operators.insert(0, operator)

    def overdue(self) -> None:
        """Notes that a timer was set for a past time."""
        if not self._overdue:
            self._overdue = True
            self.notice()

    def next(self) -> int:
        """Returns the earliest clock time at which a timer may be due, or the end of time if there are no timers."""
        return min((timers.next for _, timers in self._of(TimeDomain.PROCESSING_TIME)), default=NEVER)

    def advance(self, watermark: int, data_time: int | None = None, tables_loading: bool = False) -> None:
        """Advances the watermark. Each operator emits its pending revisions, adopts the new times, and fires its timers.
        `data_time` is the time that the records alone have reached, if that time is earlier than the watermark."""
        task = self._task
        for operator in self._operators:
            time = operator.time
            event, data, before = time.timers.get(TimeDomain.EVENT_TIME), time.timers.get(DATA_TIME), time.reached
            loaded = time.loading and not (tables_loading if task.has_data_time else watermark == BEGIN_OF_TIME)
            if before == BEGIN_OF_TIME:
                time.reached = watermark  # revisions that were pending at the checkpoint need to know which sessions are closed
            if data is not None:
                self._revise(operator, data)
            time.reached, time.loading = max(before, watermark), time.loading and not loaded
            time.move_data_time(watermark, data_time, time.data_time < before or before == BEGIN_OF_TIME and task.is_restored)
            if time.loading:
                continue
            if event is not None and (loaded or watermark > before or not task.strict):
                self._fire(operator, event, max(watermark, PENDING) if loaded else watermark)
            if data is not None and time.data_time > BEGIN_OF_TIME:
                self._fire(operator, data, time.data_time)
            elif data is not None:
                self._revise(operator, data)
            time.passed = time.final_through = time.data_time
        self.watermark = max(self.watermark, watermark)

    def ended_through(self) -> int | None:
        """Returns the time of the latest window or join timer that the final watermark has fired, or None if no such timer has
        fired.
        """
        times = [operator.time for operator, _ in self._of(DATA_TIME)]
        return max((time.fired_through for time in times if time.reached == END_OF_TIME), default=None)

    def revise(self) -> None:
        """Emits the revisions that the records of a batch have asked for."""
        for operator, timers in self._of(DATA_TIME):
            self._revise(operator, timers)

    def _revise(self, operator: Any, timers: Timers) -> None:
        if operator.time.reached > BEGIN_OF_TIME and (timers.waiting() or timers.next <= PENDING):
            self._fire(operator, timers, PENDING)

    def check_restored(self) -> None:
        """Lets each window and join check the state that the attempt starts with."""
        for operator, _ in self._of(DATA_TIME):
            operator.time.check_restored()

    def stored_timers(self, operator: Any, domain: Any) -> Iterator[tuple[int, str, Any]]:
        """Yields the time, the name and the key of each timer that the node stores for an operator. It may be called in the
        middle of a record."""
        timers, after = operator.time.timers.get(domain), b""
        while timers is not None and not self._task.copy.has_all_keys():
            page = self._task.ask_in_record(timers.table, END_OF_TIME, after)
            for item in zip(page.timers, page.groups) if page.groups else page.timers:
                yield self._read(operator, item)
            if page.next is None or not page.timers:
                return
            after = page.timers[-1]

    def tick(self) -> None:
        """Fires the due processing-time timers, and the timers that were set for a past time."""
        if self._overdue:
            self._overdue = False
            for operator, timers in self._of(TimeDomain.PROCESSING_TIME) if self._task.strict else self._of(*TimeDomain):
                if timers.waiting():
                    self._fire(operator, timers, BEGIN_OF_TIME - 1)
                elif timers.next <= PENDING and timers.domain is EVENT_TIME and operator.time.waiting is not None:
                    self._fire(operator, timers, PENDING)  # records are released before the first watermark too
            self.revise()
        if self.next() <= (now := self._task.copy.host_ms()):
            for operator, timers in self._of(TimeDomain.PROCESSING_TIME):
                self._fire(operator, timers, now)
            self.revise()

    def _of(self, *domains: Any) -> list[tuple[Any, Timers]]:
        """Returns the timers of all operators, in the order of the chain."""
        return [
            (operator, operator.time.timers[domain]) for operator in self._operators for domain in domains
            if domain in operator.time.timers
        ]

    def _fire(self, operator: Any, timers: Timers, until: int) -> None:
        task, call = self._task, operator.time.call
        known: dict[Item, tuple[int, str, Any]] = {}  # of the newest page
        last: tuple[Any, Item] = None, b""
        together = timers.domain is EVENT_TIME and task.undo is None and not task.copy.co_partitioned
        sweeps, in_series = together and operator.time.sweep, together and operator.time.series
        ending = timers.domain is EVENT_TIME and operator.time.reached == END_OF_TIME
        unswept = None  # a time whose timers have to fire one by one

        def turn(items: list[Item]) -> None:
            self._in_turn = 0
            self.pause(True)
            known.clear()
            known.update({item: self._read(operator, item) for item in items})
            self._fetch(operator, {held for _, _, held in known.values()})

        for item in timers.due(until, self._ask, turn):
            if item in timers.groups:
                if ending:
                    operator.time.fired_through = max(operator.time.fired_through, timers.groups[item][0])
                if sweeps:
                    self._fire_group(operator, timers, item, known)
                if item in timers.groups:
                    timers.dissolve(item)
                continue
            timer = timestamp, name, held = known.get(item) or self._read(operator, item)
            if ending and timestamp > operator.time.fired_through:
                operator.time.fired_through = timestamp
            if timer == last[0] and item > last[1]:  # the same timer with its key type, as another program has set it
                timers.delete(item)
                continue
            self._between()
            self.fired, task.hand, task.several, task.at, last = True, ((), (), 0), False, timestamp, (timer, item)
            if sweeps and timestamp != unswept:
                if swept := self._sweep(operator, timers, item, timestamp, known):
                    task.at, last = None, swept
                    continue
                unswept = timestamp
            if in_series and not name and timestamp <= operator.time.data_time:
                if fired := self._fire_series(operator, timers, item, known):
                    task.at, last = None, fired
                    continue
                in_series = False
            timers.delete(item)
            self._in_turn += 1
            if task.undo is not None:
                task.undo.steps.clear()
            operator.hand(held, task)
            try:
                call(timestamp, timers.domain, name)
            except Failure:
                raise
            except USER_CODE as error:  # outside of any unit: a stored value cannot be read
                raise fatal(error, timer_unit(operator, timestamp, timers.domain, name)) from error
            task.at = None
            if task.undo is not None:
                task.units.settle()
        for table in operator.tables:
            table.current = NO_ENTRY

    def _between(self) -> None:
        """Pauses between two timers if there are events, or if a page of timers has fired and their output should be sent."""
        if self._in_turn > PAGE:
            self._in_turn = 0
            self.pause(True)
        elif self.events:
            self.pause(False)

    def _fire_series(
        self, operator: Any, timers: Timers, first: bytes, known: dict[Item, tuple[int, str, Any]]
    ) -> tuple[Any, Item] | None:
        """Fires a timer together with the following ones that data time has passed. Returns the last timer that fired, or None if
        none fired."""
        time, items = operator.time, [first, *timers.take_next(operator.time.data_time, self._series_length)]
        read = (known.get(item) or self._read(operator, item) for item in items)
        series = [(timestamp, key) for timestamp, _, key in takewhile(lambda timer: not timer[1], read)]
        self._fetch(operator, {key for _, key in series})
        try:
            done = time.series(series)
        except Failure:
            raise
        except USER_CODE as error:  # outside of any unit: a stored value cannot be read
            raise fatal(error, timer_unit(operator, self._task.at, timers.domain, "")) from error
        timers.delete_all(items[:done])
        timers.take_back(items[done or 1 :])
        self._in_turn, self._series_length = self._in_turn + done, min(2 * done, SWEPT)
        if not done:
            return None
        timestamp, key = series[done - 1]
        if time.reached == END_OF_TIME:
            time.fired_through = max(time.fired_through, timestamp)
        return (timestamp, "", key), items[done - 1]

    def _fire_group(self, operator: Any, timers: Timers, head: Item, known: dict[Item, tuple[int, str, Any]]) -> None:
        """Fires a group together with the other timers that have the same timestamp. The timers that have to fire one by one stay
        in the group.
        """
        (timestamp, keys, _), task = timers.groups[head], self._task
        if not timers.knows_all(timestamp):
            return
        items = timers.take_all(timestamp)
        others = [known.get(item) or self._read(operator, item) for item in items]
        if any(name for _, name, _ in others):
            return timers.take_back(items)
        timers.delete_all(items)  # a flush sets the unfired ones again
        keys[:] = in_timer_order(keys + [key for _, _, key in others], operator.keys.codec.encode)[::-1]
        while keys:
            self._between()
            if head not in timers.groups:
                return
            self.fired, task.hand, task.several, task.at = True, ((), (), 0), False, timestamp
            done, task.at = self._sweep_keys(operator, timers, timestamp, keys[: -SWEPT - 1 : -1]), None
            if not done:
                return
            del keys[-done:]

    def _sweep(
        self, operator: Any, timers: Timers, first: bytes, timestamp: int, known: dict[Item, tuple[int, str, Any]]
    ) -> tuple[Any, Item] | None:
        """Fires a timer together with the other timers that have the same timestamp. Returns the last timer that fired, or None
        if none fired.
        """
        items, done = [first, *timers.take_others(timestamp)], 0
        _, names, keys = zip(*[known.get(item) or self._read(operator, item) for item in items])
        if not any(names) and len(set(keys)) == len(items):
            done = self._sweep_keys(operator, timers, timestamp, keys)
            timers.delete_all(items[:done])
        timers.take_back(items[done or 1 :])
        return ((timestamp, "", keys[done - 1]), items[done - 1]) if done else None

    def _sweep_keys(self, operator: Any, timers: Timers, timestamp: int, keys: Sequence[Any]) -> int:
        """Lets the operator handle the timers of some keys, and sets the next timers of those keys. Returns the number of timers
        handled.
        """
        (table,) = operator.tables
        if not all(entries := table.find(keys)):
            self._fetch(operator, set(keys))
            entries = table.find(keys)
        done, wakes = operator.time.sweep(timestamp, entries)
        for time, waking in wakes.items():
            timers.set_all(Group(time, waking, operator.time.items))
        self._in_turn += done
        return done

    def _fetch(self, operator: Any, keys: set[Any]) -> None:
        """Fetches the state of many keys at a time."""
        missing = [(table, keys.difference(table.entries)) for table in operator.tables]
        if any(wanted for _, wanted in missing):
            self._task.fetch([(table, wanted) for table, wanted in missing if wanted])

    def _read(self, operator: Any, item: Item) -> tuple[int, str, Any]:
        """Returns the time and the name of a timer, and its key in the working copy's form."""
        keys, (timestamp, key, name, type_) = operator.keys, read_timer(item if type(item) is bytes else item[0])
        if keys.known_type is None and key != NULL:
            keys.begin(type_of(type_ or SCALAR.get(keys.stored, "")))
        held = keys.read(key)
        return timestamp, name, held if type(item) is bytes else (item[1], held)

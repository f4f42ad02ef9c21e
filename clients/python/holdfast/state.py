"""Keyed state, as functions use it. Names and meanings are those of PyFlink."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from datetime import date
from itertools import repeat
from operator import itemgetter
from typing import Any, Generic, TypeVar

from .engine.state.decoded import Decoded
from .engine.state.divided import DividedList, DividedMap
from .engine.state.orderedmap import OrderedMap
from .engine.state.workingcopy import Entry, Table, Values, WorkingCopy
from .engine.statecodec.codec import Codec
from .engine.statecodec.keys import refused_key
from .errors import StateError
from .ttl import StateTtlConfig, StateVisibility, UpdateType

T = TypeVar("T")
K = TypeVar("K")
V = TypeVar("V")
NO_ENTRIES = OrderedMap({})  # is only read
PART_BYTES = 16  # the maximum overhead of a list element or a map entry


class State:
    """The base of all keyed states. State belongs to the key of the current record, and may be used only while that record is
    processed."""

    __slots__ = (
        "_table", "_copy", "_ttl_ms", "_ttl", "_keep", "_hold", "_give", "_give_all", "_default", "_type", "_short", "_makers",
    )
    _read_soon = False  # the key's next record is likely to read the written value

    def __init__(self, table: Table, copy: WorkingCopy, ttl: StateTtlConfig | None, default: Any = None) -> None:
        self._table, self._copy, self._default = table, copy, default
        self._ttl, self._ttl_ms = ttl, ttl.ttl_ms if ttl else 0
        codec: Codec = table.kind.codec
        self._keep, self._hold, self._give, self._type = codec.hold, codec.hold, codec.give, codec.type
        self._short = table.most() // 4 - PART_BYTES  # up to this length a value cannot be too large
        if codec.type not in (int, float, bool):
            self._hold = self._hold_bounded
        self._give_all: Callable[[list[Any]], list[Any]] = lambda cells: list(map(codec.give, cells))
        self._makers: dict[bytes, Callable[[], Any] | None] = {}  # the cached decoded values, by their bytes
        if codec.name == "json":
            decoded = Decoded(codec.give, codec.untyped)
            self._give, self._give_all, self._makers = decoded.give, decoded.give_all, decoded.makers
            if codec.untyped:
                self._hold = decoded.holder(self._hold, self._short, self._read_soon)

    def _hold_bounded(self, value: Any) -> Any:
        """Rejects an oversized value immediately, so that the record that produced the value is the one that fails."""
        held = self._keep(value)
        if len(held) > self._short:
            table = self._table
            size = len(table.kind.codec.encode(held))
            if isinstance(table.kind, Values):
                table.check_size(table.current, size, table.most())
            else:
                table.check_size(table.current, size + 4, table.most(), "an element")
        return held

    def _now(self) -> int:
        return self._copy.now() if self._ttl_ms else 0

    def _over(self, at: int, now: int) -> bool:
        return self._ttl_ms > 0 and at + self._ttl_ms <= now

    def _visible(self, over: bool) -> bool:
        return not over or self._ttl.state_visibility is StateVisibility.RETURN_EXPIRED_IF_NOT_CLEANED_UP  # type: ignore

    def _refreshes(self) -> bool:
        return self._ttl is not None and self._ttl.update_type is UpdateType.ON_READ_AND_WRITE

    def _at_key(self, error: StateError) -> StateError:
        """Adds the key to an error from reading a value."""
        key = self._table.current.key
        return StateError(f"{error} (at the key {self._table.keys.give(key[1] if self._copy.co_partitioned else key)!r})")


class ValueState(State, Generic[T]):
    """One value for each key."""

    __slots__ = ()

    def value(self) -> T | None:
        """Returns the value, or the descriptor's default (None unless it was set)."""
        value = self._table.current.value
        return self._default if value is None else value

    def update(self, value: T | None) -> None:
        """Sets the value; None clears the state. Raises StateError for a value that the state's type cannot store."""
        if type(value) is not self._type and value is not None:
            value = self._hold(value)
        table = self._table
        entry = table.current
        entry.value = value
        if entry.generation != table.generation:  # Table.put, inlined to save a call
            entry.generation = table.generation
            table.dirty.append(entry)

    def clear(self) -> None:
        """Removes the value."""
        self.update(None)

    def get_all(self, keys: Iterable[Any]) -> list[T | None]:
        """Returns the values of many keys of the current batch, for `process_batch`."""
        default = self._default
        return [default if entry.value is None else entry.value for entry in self._table.entries_of(keys)]

    def update_all(self, values: dict[Any, T | None]) -> None:
        """Sets the values of many keys of the current batch, for `process_batch`."""
        table, held = self._table, list(values.values())
        if set(map(type, held)) != {self._type} or not self._table.kind.codec.fits(held):
            held = [value if value is None else self._hold(value) for value in held]
        generation, changed = table.generation, table.dirty.append
        for entry, value in zip(table.entries_of(values), held):
            entry.value = value
            if entry.generation != generation:
                entry.generation = generation
                changed(entry)


class IntState(ValueState[int]):
    """A 64-bit int. Its `update` is an inlined copy of ValueState's, with a different check."""

    __slots__ = ()

    def update(self, value: int | None) -> None:
        if (type(value) is not int or not -(1 << 63) <= value < 1 << 63) and value is not None:
            value = self._hold(value)
        table = self._table
        entry = table.current
        entry.value = value
        if entry.generation != table.generation:
            entry.generation = table.generation
            table.dirty.append(entry)


class TextState(ValueState[str]):
    """A str. It rejects a lone surrogate, which is not valid text. Its `update` is inlined, as in IntState."""

    __slots__ = ()

    def update(self, value: str | None) -> None:
        if (type(value) is not str or not value.isascii() or len(value) > self._short) and value is not None:
            value = self._hold(value)
        table = self._table
        entry = table.current
        entry.value = value
        if entry.generation != table.generation:
            entry.generation = table.generation
            table.dirty.append(entry)


class HeldValueState(ValueState[T]):
    """A value state for values that have a TTL or are mutable. Each default is created by a function call."""

    __slots__ = ()
    _read_soon = True

    def __init__(
        self, table: Table, copy: WorkingCopy, ttl: StateTtlConfig | None, default: Callable[[], Any] = lambda: None
    ) -> None:
        super().__init__(table, copy, ttl, default)

    def value(self) -> T | None:
        held = self._table.current.value
        if held is None:
            return self._default()
        if self._ttl_ms:
            at, held = held
            over = self._over(at, now := self._now())
            if over:
                self.clear()
                if not self._visible(over):
                    return self._default()
            elif self._refreshes() and at != now:
                self._put(held)
        if self._makers and (make := self._makers.get(held)) is not None:  # Decoded.give, inlined to save a call
            return make()
        try:
            return self._give(held)
        except StateError as error:
            raise self._at_key(error) from error.__cause__

    def update(self, value: T | None) -> None:
        held = None if value is None else self._hold(value)
        if self._ttl_ms:
            return self._put(held)
        table = self._table
        entry = table.current
        if self._makers and entry.value != held:
            self._makers.pop(entry.value, None)  # freed now, while the old value is still in the CPU cache
        entry.value = held
        if entry.generation != table.generation:  # Table.put, inlined to save a call
            entry.generation = table.generation
            table.dirty.append(entry)

    def get_all(self, keys: Iterable[Any]) -> list[T | None]:
        return [self._of(entry, self.value) for entry in self._table.entries_of(keys)]

    def update_all(self, values: dict[Any, T | None]) -> None:
        for entry, value in zip(self._table.entries_of(values), values.values()):
            self._of(entry, self.update, value)

    def own(self, value: T) -> T:
        """Returns a deep copy of a value that a program may use for several keys."""
        return value if value is None else self._give(self._hold(value))

    def _of(self, entry: Entry, call: Callable[..., Any], *args: Any) -> Any:
        self._table.current = entry
        return call(*args)

    def _put(self, held: Any) -> None:
        if self._ttl_ms and held is not None:
            held = (self._now(), held)
        self._table.put(self._table.current, held)


class ReducingState(Generic[T]):
    """All values that were added, combined by a function."""

    def __init__(self, state: HeldValueState[T], reduce: Callable[[T, T], T]) -> None:
        self._state, self._reduce = state, reduce

    def get(self) -> T | None:
        """Returns the combined value, or None if nothing was added."""
        return self._state.value()

    def add(self, value: T) -> None:
        old = self._state.value()
        self._state.update(value if old is None else self._reduce(old, value))

    def clear(self) -> None:
        self._state.clear()


class AggregatingState(Generic[T, V]):
    """All values that were added, aggregated by an AggregateFunction."""

    def __init__(self, state: HeldValueState[Any], function: Any) -> None:
        self._state, self._function = state, function

    def get(self) -> V | None:
        """Returns the result so far, or None if nothing was added."""
        accumulator = self._state.value()
        return None if accumulator is None else self._function.get_result(accumulator)

    def add(self, value: T) -> None:
        accumulator = self._state.value()
        if accumulator is None:
            accumulator = self._state.own(self._function.create_accumulator())
        self._state.update(self._function.add(value, accumulator))

    def clear(self) -> None:
        self._state.clear()


class ListState(State, Generic[T]):
    """A list. Adding an element sends only that element to the node."""

    __slots__ = ("_plain",)

    def __init__(self, table: Table, copy: WorkingCopy, ttl: StateTtlConfig | None, default: Any = None) -> None:
        super().__init__(table, copy, ttl, default)
        self._plain = not self._ttl_ms  # elements need no timestamp

    def get(self) -> list[T]:
        """Returns a copy of the list."""
        entry = self._table.current
        if type(entry.value) is DividedList:
            entry.value = entry.value.whole(self._now())
        cells = entry.value or []
        if self._ttl_ms:
            now = self._now()
            live = [cell for cell in cells if not self._over(cell[0], now)]
            if not live and cells:
                self.clear()
            elif self._refreshes() and len(live) == len(cells):
                self._replace([held for _, held in live])
            cells = [cell for cell in cells if self._visible(self._over(cell[0], now))]
        try:
            return self._give_all([held for _, held in cells]) if cells else []
        except StateError as error:
            raise self._at_key(error) from error.__cause__

    def __iter__(self) -> Iterator[T]:
        return iter(self.get())

    def add(self, value: T) -> None:
        held, table = self._hold(value), self._table
        entry = table.current
        if entry.generation == table.generation and entry.value and table.undo is None and self._plain:
            entry.value.append((0, held))
            entry.change[1].append(held)
        else:
            self._append([held])

    def add_all(self, values: Iterable[T]) -> None:
        if added := [self._hold(value) for value in values]:
            self._append(added)

    def _append(self, added: list[Any]) -> None:
        table, now = self._table, self._copy.now() if self._ttl_ms else 0
        entry = table.current
        entry.value, change = entry.value or [], table.change(entry)
        if table.undo is not None:
            table.undo.growing(entry.value, change)
        for held in added:
            entry.value.append((now, held))
        change += added

    def update(self, values: Iterable[T]) -> None:
        """Replaces the whole list."""
        self._replace([self._hold(value) for value in values])

    def clear(self) -> None:
        entry = self._table.current
        if entry.value is not None or self._ttl_ms:  # with a TTL the node may have expired elements
            self._replace([])

    def _replace(self, held: list[Any]) -> None:
        entry, now = self._table.current, self._now()
        entry.value = [(now, value) for value in held] or None
        self._table.change(entry, held)


class MapState(State, Generic[K, V]):
    """A map. Changing an entry sends only that entry to the node."""

    __slots__ = ("_keys",)

    def __init__(self, table: Table, copy: WorkingCopy, ttl: StateTtlConfig | None, keys: Codec) -> None:
        super().__init__(table, copy, ttl)
        self._keys = keys

    def get(self, key: K) -> V | None:
        """Returns the value of a key, or None."""
        try:
            entry = self._keys.encode(key)
        except Exception:
            raise self._refused(key) from None
        cell = (self._table.current.value or {}).get(entry)
        if cell is None:
            return None
        at, held = cell
        if self._ttl_ms:
            over = self._over(at, now := self._now())
            if over:
                self._put(entry, None)
                if not self._visible(over):
                    return None
            elif self._refreshes() and at != now:
                self._put(entry, held)
        try:
            return self._give(held)
        except StateError as error:
            raise self._at_key(error) from error.__cause__

    __getitem__ = get

    def contains(self, key: K) -> bool:
        return self.get(key) is not None

    __contains__ = contains

    def put(self, key: K, value: V) -> None:
        """Sets the value of a key; None removes the entry."""
        try:
            entry = self._keys.encode(key)
        except Exception:
            raise self._refused(key) from None
        self._put(entry, None if value is None else self._hold(value))

    __setitem__ = put

    def put_all(self, entries: Iterable[tuple[K, V]] | dict[K, V]) -> None:
        for key, value in entries.items() if isinstance(entries, dict) else entries:
            self.put(key, value)

    def remove(self, key: K) -> None:
        self.put(key, None)  # type: ignore[arg-type]

    __delitem__ = remove

    def items(self) -> list[tuple[K, V]]:
        """Returns a copy of the entries, in the order of the encoded keys."""
        if type(self._table.current.value) is DividedMap:
            return list(self.iterator())
        found = []
        for entry in sorted(self._held()):
            key = self._keys.decode(entry)
            value = self.get(key)
            if value is not None:
                found.append((key, value))
        return found

    def iterator(self) -> Iterator[tuple[K, V]]:
        """Yields the entries one by one. A large map is read page by page, so the iteration must end before the record does."""
        current = self._table.current
        if type(current.value) is DividedMap:
            return self._paged(current, current.value, current.value.cells())
        return iter(self.items())

    def _paged(self, current: Entry, large: DividedMap, cells: Iterator[tuple[bytes, Any]]) -> Iterator[tuple[K, V]]:
        while self._table.current is current:
            if (found := next(cells, None)) is None:
                return
            entry, cell = found
            at, held = cell
            over = self._over(at, now := self._now())
            if (over or self._refreshes() and at != now) and current.value is large and large.unchanged(entry, cell):
                self._put(entry, None if over else held)
            if self._visible(over):
                try:
                    value = self._give(held)
                except StateError as error:
                    raise self._at_key(error) from error.__cause__
                yield self._keys.decode(entry), value
        raise StateError(f"the iterator of the state {self._table.name!r} is used after its record; `items()` gives a copy")

    def between(self, first: K, end: K) -> list[tuple[K, V]]:
        """Returns the entries in a key range that includes its start and excludes its end, in the order of the keys."""
        if self._keys.type not in (str, bytes, date):  # only their encodings have the same order
            entries = [entry for entry in self.items() if first <= entry[0] < end]  # type: ignore[operator]
            return sorted(entries, key=itemgetter(0))
        keys = self._ordered().between(self._keys.encode(first), self._keys.encode(end))
        return [(key, value) for key in map(self._keys.decode, keys) if (value := self.get(key)) is not None]

    def _ordered(self) -> OrderedMap:
        """Returns all entries, and keeps them sorted from now on, so that a range costs only as much as the entries in that
        range.
        """
        held = self._table.current.value
        if type(held) is not OrderedMap:
            if not (entries := self._held()):
                return NO_ENTRIES
            held = self._table.current.value = OrderedMap(entries)
        return held

    def _insert_run(self, keys: list[bytes], held: list[Any]) -> None:
        """Adds held values under ascending encoded keys, between which the map has no other key. The state must have no TTL.

        For an entry that is not sent to the node yet, the cell holds the generation that will send it, in place of a time."""
        table, ordered = self._table, self._ordered()
        if ordered is NO_ENTRIES:
            ordered = table.current.value = OrderedMap({})
        change = table.change(table.current)
        if table.undo is not None:
            for key in keys:
                table.undo.changing(key, ordered, change)
        ordered.insert_run(keys, zip(repeat(table.generation if change.keys().isdisjoint(keys) else 0), held))
        change.update(zip(keys, held))

    def _remove_between(self, first: bytes, end: bytes) -> tuple[list[bytes], list[Any]]:
        """Removes the entries in a range of encoded keys that includes its start and excludes its end, and returns the keys and
        cells of those entries. If `_insert_run` has added an entry since the last flush, neither the entry nor its removal is
        sent to the node."""
        table, ordered = self._table, self._ordered()
        if not (keys := ordered.between(first, end)):
            return [], []
        if len(keys) == len(ordered):
            self.clear()
            return keys, list(map(ordered.__getitem__, keys))
        change, generation = table.change(table.current), table.generation
        if table.undo is not None:
            for key in keys:
                table.undo.changing(key, ordered, change)
        cells = ordered.cut(keys)
        for key, cell in zip(keys, cells):
            if cell[0] == generation:
                del change[key]
            else:
                change[key] = None
        if not change:
            change[keys[0]] = None  # a changed value needs at least one operation
        return keys, cells

    def _reader(self, key: K) -> Callable[[], V | None]:
        """Returns a faster `get` for one key of the map. The state must have no TTL."""
        table, entry, makers = self._table, self._keys.encode(key), self._makers

        def read() -> V | None:
            cells = table.current.value
            if cells is None or (cell := cells.get(entry)) is None:
                return None
            make = makers.get(cell[1]) if makers else None
            return self.get(key) if make is None else make()

        return read

    def _to_bytes(self, value: V) -> bytes:
        """Encodes a value as an entry would store it."""
        return self._table.kind.codec.encode(self._hold(value))

    def _of_bytes(self, data: bytes) -> Any:
        return self._give(self._table.kind.codec.decode(data))

    def _held(self) -> Mapping[bytes, Any]:
        """Returns all entries in their held form, by encoded key."""
        current = self._table.current
        if type(current.value) is DividedMap:
            current.value = current.value.whole()
        return current.value or {}

    def keys(self) -> list[K]:
        return [key for key, _ in self.iterator()]

    def values(self) -> list[V]:
        return [value for _, value in self.iterator()]

    def is_empty(self) -> bool:
        return next(self.iterator(), None) is None

    def clear(self) -> None:
        self._table.current.value = None
        self._table.change(self._table.current, {})

    def _refused(self, key: K) -> StateError:
        return refused_key(f"state {self._table.name!r}", self._keys, key)

    def _put(self, key: bytes, held: Any) -> None:
        entry = self._table.current
        if held is None and key not in (entry.value or ()):
            return
        entry.value, change = entry.value or {}, self._table.change(entry)
        if self._table.undo is not None:
            self._table.undo.changing(key, entry.value, change)
        if held is None:
            del entry.value[key]
        else:
            entry.value[key] = (self._copy.now() if self._ttl_ms else 0, held)
        change[key] = held

"""Keyed state in memory. Missing keys become sections of a Get, and changes become sections of flushes."""

from __future__ import annotations

import time
from bisect import bisect_right
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import accumulate, chain, islice
from typing import Any

import msgspec

from holdfast._proto import cluster_pb2 as cluster
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.statecodec.codec import LENGTH, Codec, chunk, chunked, chunks, same, split
from holdfast.engine.statecodec.keys import Keys
from holdfast.errors import StateError, TooLargeError

from .divided import DividedList, DividedMap, Pages
from .undo import Undo

PUT, DELETE, APPEND = pb.FLUSH_OP_PUT, pb.FLUSH_OP_DELETE, pb.FLUSH_OP_APPEND
MAP_PUT, MAP_DELETE = pb.FLUSH_OP_MAP_PUT, pb.FLUSH_OP_MAP_DELETE
OPERATION_BYTES = 6  # the overhead of an operation in a flush (10)
ENTRY_BYTES = 150  # the approximate overhead of a key and a value in a dict
PACKED = 1024  # how many entries become columns at a time, so that they are fetched from memory once
REMOVED_BYTES = 32 << 10  # the size limit of the operand of one MAP_DELETE
OPERAND_BYTES = 64 << 10  # the size limit of other operands on a list or map that may be large
PROBED_KEYS = 4096  # keys fetched to confirm that the state began empty, before fetching stops
DIVIDED: Any = object()  # stands for a large list or map, which is read entry by entry

Columns = tuple[bytes, list[int], bytes]
"""Operations, and the lengths and bytes of their operands."""


class Entry(msgspec.Struct, eq=False, gc=False):
    """The working copy's data for one key. An entry holds the value in its held form (None if the key is absent), and the
    generation of the newest change. For a list or a map, the entry also holds the changes, as (replaced, parts).

    The garbage collector neither counts nor visits entries, so a value must not refer to its entry or to its table."""

    key: Any
    value: Any = None
    change: Any = None
    generation: int = 0


class DividedEntry(Entry, gc=True):
    """The entry of a large list or map. The pages refer back to the entry, so the garbage collector has to track the entry."""


class NoEntry:
    """The current entry while there is no record."""

    def __getattr__(self, name: str) -> Any:
        raise StateError("keyed state may be used only while a record is processed")

    def __setattr__(self, name: str, value: Any) -> None:
        self.__getattr__(name)


NO_ENTRY: Any = NoEntry()


class Values:
    """How a plain value is held and flushed: as it is or, if the state has a TTL, prefixed with its timestamp."""

    key_room = 0  # how much longer its keys may be than the stream's keys

    def __init__(self, codec: Codec, timed: bool = False) -> None:
        self.codec, self.timed = codec, timed

    def columns(self, entries: list[Entry]) -> tuple[list[Entry], Columns]:
        held = [entry.value for entry in entries]
        if self.timed:
            held = [cell and cell[1] for cell in held]
        if type(None) not in set(map(type, held)):
            return entries, (bytes([PUT]) * len(held), *self.codec.pack(held))
        encode = self.codec.encode
        cells = [b"" if value is None else encode(value) for value in held]
        ops = bytes([DELETE if value is None else PUT for value in held])
        return entries, (ops, list(map(len, cells)), b"".join(cells))

    def load(self, found: bytes, lengths: Sequence[int], data: bytes) -> list[Any]:
        if 2 in found:
            found = found.replace(b"\2", b"\0")  # it comes in pieces
        if not self.timed:
            return self.codec.unpack(found, lengths, data)
        return [self._timed(cell) if there else None for there, cell in zip(found, split(lengths, data))]

    def size(self, held: Any) -> int:
        """Returns the size of a value, as nodes count it."""
        if self.timed and held is not None:
            held = held[1]
        return 0 if held is None else self.codec.pack([held])[0][0]

    def _timed(self, cell: bytes) -> tuple[int, Any]:
        return int.from_bytes(cell[:8], "little", signed=True), self.codec.decode(cell[8:])


class Parts:
    """How lists and maps are held, and how their changes are flushed."""

    no_parts: Any  # makes an empty change
    divided: Any  # creates the held form of a large list or map
    key_room = 0

    def __init__(self, codec: Codec, timed: bool = False) -> None:
        self.codec, self.timed = codec, timed
        self.most = 1 << 62  # the approximate size limit of an operand

    def columns(self, entries: list[Entry]) -> tuple[list[Entry], Columns]:
        operations = [(entry, op, operand) for entry in entries for op, operand in self.operations(*entry.change)]
        cells = [operand for _, _, operand in operations]
        ops = bytes(op for _, op, _ in operations)
        return [entry for entry, _, _ in operations], (ops, list(map(len, cells)), b"".join(cells))

    def load(self, found: bytes, lengths: Sequence[int], data: bytes) -> list[Any]:
        if not any(found):
            return [None] * len(lengths)
        cells = zip(found, split(lengths, data))
        return [self.parts(cell) if there == 1 else DIVIDED if there else None for there, cell in cells]

    def _size(self, parts: Any) -> int:
        return sum(len(operand) for _, operand in self.operations(True, parts)) + 8 * self.timed * len(parts)

    def operations(self, replaced: bool, parts: Any) -> Iterator[tuple[int, bytes]]:
        raise NotImplementedError

    def parts(self, cell: bytes) -> Any:
        raise NotImplementedError


class Elements(Parts):
    """A list is held as (time, element) pairs. A change is either the added elements or the whole list."""

    no_parts, divided = list, DividedList

    def size(self, held: Any) -> int:
        return self._size([value for _, value in held or ()])

    def operations(self, replaced: bool, parts: list[Any]) -> Iterator[tuple[int, bytes]]:
        cells = parts if self.codec.encode is same else list(map(self.codec.encode, parts))
        op, operand = PUT if replaced else APPEND, bytearray()
        if cells and len(whole := chunked(cells)) <= self.most:
            yield op, whole
            return
        for element in map(chunk, cells):
            if operand and len(operand) + len(element) > self.most:
                yield op, bytes(operand)
                op, operand = APPEND, bytearray()
            operand += element
        yield DELETE if op == PUT and not operand else op, bytes(operand)

    def parts(self, cell: bytes) -> list[tuple[int, Any]]:
        return [(at, self.codec.decode(value)) for at, value in chunks(cell, self.timed, 1)]


class Entries(Parts):
    """A map is held as a dict from encoded keys to (time, value) pairs. In a change, None marks a removed key."""

    no_parts, divided = dict, DividedMap

    def size(self, held: Any) -> int:
        return self._size({key: value for key, (_, value) in (held or {}).items()})

    def operations(self, replaced: bool, parts: dict[bytes, Any]) -> Iterator[tuple[int, bytes]]:
        keys, encode, length = sorted(parts), self.codec.encode, LENGTH.pack
        held = list(map(parts.__getitem__, keys))
        if removed := [length(len(key)) + key for key, cell in zip(keys, held) if cell is None]:
            for operand in () if replaced else _operands(removed, REMOVED_BYTES):
                yield MAP_DELETE, operand
            keys, held = [key for key, cell in zip(keys, held) if cell is not None], [cell for cell in held if cell is not None]
        cells = zip(keys, held if encode is same else map(encode, held))
        for operand in _operands([length(len(key)) + key + length(len(cell)) + cell for key, cell in cells], self.most):
            yield PUT if replaced else MAP_PUT, operand
            replaced = False
        if replaced:
            yield DELETE, b""

    def parts(self, cell: bytes) -> dict[bytes, tuple[int, Any]]:
        return {key: (at, self.codec.decode(value)) for at, key, value in chunks(cell, self.timed, 2)}


def _operands(parts: list[bytes], most: int) -> Iterator[bytes]:
    """Joins parts into operands of at most `most` bytes. A larger part is an operand of its own."""
    ends, first = [0, *accumulate(map(len, parts))], 0
    while first < len(parts):
        end = max(bisect_right(ends, ends[first] + most) - 1, first + 1)
        yield b"".join(parts[first:end])
        first = end


class Table:
    """The working copy of one named state. Changes of one generation are flushed together."""

    __slots__ = (
        "name", "state_id", "kind", "keys", "entries", "current", "batch", "found", "dirty", "generation", "acknowledged", "seen",
        "seen_bytes", "undo", "copy", "complete",
    )

    def __init__(self, name: str, state_id: int, kind: Any, keys: Keys, copy: WorkingCopy) -> None:
        self.name, self.state_id, self.kind, self.keys, self.copy = name, state_id, kind, keys, copy
        if isinstance(kind, Parts):
            kind.most = OPERAND_BYTES
        self.entries: dict[Any, Any] = {}  # a subclass would take 50 % longer to find a key
        self.current: Any = NO_ENTRY  # the entry of the current record
        self.hand({})
        self.dirty: list[Entry] = []
        self.generation, self.acknowledged = 1, 0
        self.seen, self.seen_bytes = 1, 0
        self.complete = False  # it has every key that the node stores
        self.undo: Undo | None = None  # records changes inside values, if a record may be undone

    def put(self, entry: Entry, value: Any) -> None:
        """Replaces a plain value."""
        entry.value = value
        if entry.generation != self.generation:
            entry.generation = self.generation
            self.dirty.append(entry)

    def put_all(self, entries: Iterable[Entry], value: Any) -> None:
        """Gives many entries the same plain value."""
        generation, dirty = self.generation, self.dirty
        for entry in entries:
            entry.value = value
            if entry.generation != generation:
                entry.generation = generation
                dirty.append(entry)

    def change(self, entry: Entry, replaced: Any = None) -> Any:
        """Marks a list or a map as changed, and returns this generation's pending changes, which the caller can add to. If
        `replaced` is given, those parts replace the whole value.
        """
        begun = entry.generation == self.generation
        if not begun:
            entry.generation = self.generation
            self.dirty.append(entry)
        if replaced is not None:
            entry.change = True, replaced
        elif not begun:
            entry.change = False, self.kind.no_parts()
        return entry.change[1]

    def find(self, keys: Sequence[Any]) -> Sequence[Any]:
        """Returns the entries of keys, with None for missing ones. The lookups are limited by memory latency, so all hashes are
        computed first, and each string caches its hash. The lookup loop is then so short that the CPU looks up several keys at a
        time."""
        if self.keys.known_type is not int and len(self.entries) > PACKED:
            deque(map(hash, keys), 0)
        return list(map(self.entries.get, keys))

    def hand(self, batch: dict[Any, Entry]) -> None:
        """Makes the entries of a KeyedBatch current, indexed by their keys without the key group."""
        self.batch, self.found = batch, (list(batch), list(batch.values()))

    def entries_of(self, keys: Iterable[Any]) -> list[Entry]:
        """Returns the entries for keys of the current batch, given in the program's form. Usually the program asks for all keys,
        in order.
        """
        wanted = list(keys)
        if wanted != self.found[0]:
            try:
                wanted = self.keys.column(wanted)
                self.found = wanted, list(map(self.batch.__getitem__, wanted))
            except KeyError as error:
                raise StateError(f"state {self.name!r}: the current batch does not have the key {error}") from None
        return self.found[1]

    def load(self, keys: list[Any], held: list[Any], size: int, divided: bool = False) -> None:
        """Fills the entries that are still missing (5.3). `divided` says that some of the values are read entry by entry."""
        entries = self.entries
        for key, value in zip(keys, held):
            if key in entries:
                continue
            if divided and value is DIVIDED:
                entries[key] = entry = DividedEntry(key)
                entry.value = self.kind.divided(Pages(self, entry))
            else:
                entries[key] = Entry(key, value)
        self.seen, self.seen_bytes = self.seen + len(keys), self.seen_bytes + size

    def check(self, entry: Entry, most: int) -> None:
        """Rejects a value that exceeds the cluster's size limit."""
        if isinstance(self.kind, Parts):
            return  # only its parts are limited, and they are checked when they are flushed
        self.check_size(entry, self.kind.size(entry.value), max(most, self.pieced_bytes()))

    def check_size(self, entry: Entry, size: int, most: int, what: str = "the value") -> None:
        if size > most:
            key = entry.key[1] if isinstance(entry.key, tuple) else entry.key
            of = f"state {self.name!r}: {what} of the key {self.keys.give(key)!r:.100}"
            raise TooLargeError(f"{of} would have {size} bytes, but at most {most} are allowed: keep less in one value")

    def most(self) -> int:
        """Returns the size limit of a value, or of a part of a list or map."""
        return max(self.copy.value_bytes, self.pieced_bytes())

    def pieced_bytes(self) -> int:
        """Returns the size limit of a value that is sent in pieces, or 0 if pieces are not allowed."""
        return self.copy.pieced_bytes if isinstance(self.kind, Values) and not self.kind.timed else 0

    def bytes(self, entries: int) -> int:
        """Returns the approximate memory use of the given number of entries."""
        return entries * (ENTRY_BYTES + self.seen_bytes // self.seen)


Missing = list[tuple[Table, Iterable[Any]]]
"""Pairs of a table and the keys that are missing from that table."""


class Changes:
    """The changes of one state and key group that are being flushed. `pack` encodes the changes as columns before anything
    changes again.
    """

    def __init__(self, table: Table, group: int | None, entries: list[Entry], generation: int) -> None:
        self.table, self.group, self.generation, self._entries, self._taken = table, group, generation, entries, 0

    def pack(self, limits: cluster.Limits) -> None:
        table = self.table
        parts = [self._columns(self._entries[i : i + PACKED]) for i in range(0, len(self._entries), PACKED)]
        ops, values, keys, lengths, key_lengths = zip(*parts)
        self._ops, self._values, self._keys = b"".join(ops), b"".join(values), b"".join(keys)
        self._lengths, self._key_lengths = list(chain.from_iterable(lengths)), list(chain.from_iterable(key_lengths))
        check_size("a key", self._key_lengths, limits.key_bytes + table.kind.key_room, table)
        if table.pieced_bytes() and max(self._lengths, default=0) > limits.value_bytes:
            check_size("a value", self._lengths, table.pieced_bytes(), table)
            self._cut_values(limits.value_bytes)
        check_size("a value", self._lengths, limits.value_bytes, table)
        self._key_ends, self._ends = [0, *accumulate(self._key_lengths)], [0, *accumulate(self._lengths)]
        table.seen += len(self._ops)
        table.seen_bytes += self._key_ends[-1] + self._ends[-1]
        self._entries = []

    def _cut_values(self, most: int) -> None:
        """Splits an operation with a large value into several operations (5.14)."""
        ops, lengths, keys, key_lengths, at = bytearray(), [], bytearray(), [], 0
        for op, length, key_length in zip(self._ops, self._lengths, self._key_lengths):
            for begin in range(0, max(length, 1), most):
                ops.append(APPEND if begin else op)
                lengths.append(min(length - begin, most))
                keys += self._keys[at : at + key_length]
                key_lengths.append(key_length)
            at += key_length
        self._ops, self._lengths, self._keys, self._key_lengths = bytes(ops), lengths, bytes(keys), key_lengths

    def _columns(self, entries: list[Entry]) -> tuple[bytes, bytes, bytes, list[int], list[int]]:
        """Returns the columns: operations, values, keys, and the lengths of values and keys."""
        table = self.table
        try:
            entries, (ops, lengths, values) = table.kind.columns(entries)
            keys = [entry.key for entry in entries]
            key_lengths, data = table.keys.codec.pack(keys if self.group is None else [key for _, key in keys])
        except Exception as error:
            raise StateError(f"state {table.name!r} cannot store this value: {error}") from error
        return ops, values, data, lengths, key_lengths

    def take(self, room: int, first: bool) -> tuple[pb.FlushSection | None, int]:
        """Returns the operations that fit into `room` bytes, and their size. If `first` is set, the frame is still empty, and the
        method returns at least one operation.
        """
        i, key_ends, ends = self._taken, self._key_ends, self._ends

        def size(j: int) -> int:
            return key_ends[j] - key_ends[i] + ends[j] - ends[i] + OPERATION_BYTES * (j - i)

        j = i + bisect_right(range(i + 1, len(ends)), room, key=size)
        if first and j == i:
            j += 1
        if j == i:
            return None, 0
        self._taken = j
        return pb.FlushSection(
            state_id=self.table.state_id, key_group=self.group, ops=self._ops[i:j],
            key_lengths=self._key_lengths[i:j], keys=self._keys[key_ends[i] : key_ends[j]],
            value_lengths=self._lengths[i:j], values=self._values[ends[i] : ends[j]],
        ), size(j)

    @property
    def done(self) -> bool:
        return self._taken == len(self._ops)


def check_size(what: str, lengths: list[int], limit: int, table: Table) -> None:
    if lengths and (longest := max(lengths)) > limit:
        raise TooLargeError(f"state {table.name!r}: {what} has {longest} bytes, but at most {limit} are allowed")


class Request:
    """One Get: the keys of some tables, and how much of the answer has arrived."""

    def __init__(self) -> None:
        self.sections: list[pb.KeySection] = []
        self.asked: list[tuple[Table, list[Any]]] = []
        self.done = False
        self.restart()

    def add(self, table: Table, group: int | None, keys: list[Any], lengths: list[int], data: bytes) -> None:
        self.sections.append(pb.KeySection(state_id=table.state_id, key_group=group, key_lengths=lengths, keys=data))
        self.asked.append((table, keys))
        self.filled.append(0)

    def restart(self) -> None:
        """Prepares to send the request again. Entries that were already filled keep their values."""
        self.filled = [0] * len(self.asked)

    def fill(self, answer: pb.Values) -> None:
        for section in answer.sections:
            table, keys = self.asked[section.section]
            i = self.filled[section.section]
            held = table.kind.load(section.found, list(section.value_lengths), section.values)
            if len(held) != len(section.value_lengths) or i + len(held) > len(keys):
                raise ValueError(f"the node's answer for state {table.name!r} does not match the request")
            self.filled[section.section] += len(held)
            table.copy.from_empty &= not any(section.found)
            divided = 2 in section.found
            table.load(keys[i : i + len(held)], held, len(section.values), divided)
            if divided and isinstance(table.kind, Values):
                table.copy.pieced += [(table, table.entries[key]) for key, there in zip(keys[i:], section.found) if there == 2]
        if answer.last and self.filled != [len(keys) for _, keys in self.asked]:
            raise ValueError("the node's answer ends before all keys were answered")
        self.done = answer.last


class PartRequest(Request):
    """A Get for a part of a large list or map: an entry by its key, or a page."""

    def __init__(self, table: Table, entry: Entry, part: bytes, pages: bool) -> None:
        super().__init__()
        group, key = entry.key if table.copy.co_partitioned else (None, entry.key)
        lengths, data = table.keys.pack([key])
        self.add(table, group, [key], lengths, data)
        self.sections[0].part_lengths.append(len(part))
        self.sections[0].parts, self.sections[0].pages = part, pages
        self.value: bytes | None = None

    def fill(self, answer: pb.Values) -> None:
        for section in answer.sections:
            if section.found and section.found[0]:
                self.value = section.values
        self.done = answer.last


class WorkingCopy:
    """The keyed state of one attempt. Lists and maps may be large, and `read_part` reads a part of such a list or map."""

    def __init__(self, max_bytes: int, co_partitioned: bool) -> None:
        self.max_bytes, self.co_partitioned = max_bytes, co_partitioned
        self.value_bytes = 1 << 62  # the cluster's size limit for a value, or a part of a list or map
        self.arrivals = 0  # the number of the newest value that a window keeps in the order of arrival
        self.pieced_bytes = 0  # the largest value that may come in pieces
        self.pieced: list[tuple[Table, Entry]] = []  # entries whose values still have to be read in pieces
        self.read_part: Callable[[Table, Entry, bytes, bool], bytes | None] = lambda *_: None
        self.tables: list[Table] = []
        self.before_take: list[Callable[[], None]] = []  # each writes its held-back changes into its table
        self.from_empty = False  # the state began empty, nothing was evicted, and the node has returned no value
        self.has_evicted = False
        self._asked = 0  # keys
        self._evict_at = max_bytes
        self._clock = int(time.time() * 1000) - _monotonic_ms()
        self._last_ms = 0

    def now(self) -> int:
        """Returns the host's clock as far as it is known, in ms since 1970 (5.10). The result never goes back."""
        self._last_ms = max(self._last_ms, self.host_ms())
        return self._last_ms

    def host_ms(self) -> int:
        """Returns the host's clock as it was last reported. This time can go backwards."""
        return _monotonic_ms() + self._clock

    def arrival(self) -> int:
        """Returns an arrival number for a value. The number is higher than the numbers of all earlier values, even those from
        earlier attempts, because the number's upper bits hold the clock.
        """
        self.arrivals = max(self.arrivals + 1, self.now() << 20)
        return self.arrivals

    def set_time(self, host_ms: int) -> None:
        if host_ms > 0:
            self._clock = host_ms - _monotonic_ms()

    def dirty_bytes(self) -> int:
        return sum(table.bytes(len(table.dirty)) for table in self.tables)

    def write_held_back(self) -> None:
        """Writes all held-back changes into the tables, so that the tables list every change."""
        for write in self.before_take:
            write()

    def take(self) -> list[Changes]:
        """Takes all changes, which must be packed before anything changes again."""
        self.write_held_back()
        taken = []
        for table in self.tables:
            if table.dirty:
                parts = self._by_group(table.dirty, lambda entry: entry.key)
                # Acknowledgements arrive in order, so the last part stands for the generation.
                generations = [0] * (len(parts) - 1) + [table.generation]
                taken += [Changes(table, group, part, n) for (group, part), n in zip(parts, generations)]
                table.dirty, table.generation = [], table.generation + 1
        return taken

    def _by_group(self, items: list[Any], key_of: Callable[[Any], Any]) -> list[tuple[int | None, list[Any]]]:
        """Groups keys by key group. Co-partitioned keys are (key group, key) pairs (4.5)."""
        if not self.co_partitioned:
            return [(None, items)]
        groups: dict[int | None, list[Any]] = {}
        for item in items:
            groups.setdefault(key_of(item)[0], []).append(item)
        return list(groups.items())

    def has_all_keys(self) -> bool:
        """Reports whether the working copy is known to contain every key that the node stores."""
        return self.from_empty and self._asked >= PROBED_KEYS

    def requests(self, missing: Missing, limits: cluster.Limits) -> Iterator[Request]:
        """Returns the Gets for keys, each within the limits (5.2). Keys that the node cannot have are filled in immediately."""
        absent = self.has_all_keys()
        request, room, count = Request(), limits.message_bytes // 2, limits.get_keys
        for table, wanted in missing:
            for group, keys in self._by_group(list(wanted), same):
                lengths, data = table.keys.pack(keys if group is None else [key for _, key in keys])
                check_size("a key", lengths, limits.key_bytes, table)
                if absent or table.complete:
                    table.load(keys, [None] * len(keys), 0)
                    continue
                self._asked += len(keys)
                ends, i = [0, *accumulate(length + 4 for length in lengths)], 0
                at = 0
                while i < len(keys):
                    j = min(bisect_right(ends, ends[i] + room) - 1, i + count)
                    if j <= i and request.sections:
                        yield request
                        request, room, count = Request(), limits.message_bytes // 2, limits.get_keys
                        continue
                    j = max(j, i + 1)
                    end = at + ends[j] - ends[i] - 4 * (j - i)
                    request.add(table, group, keys[i:j], lengths[i:j], data[at:end])
                    room, count, at, i = room - (ends[j] - ends[i]) - 32, count - (j - i), end, j
        if request.sections:
            yield request

    def evict(self) -> None:
        """Evicts older entries while the working copy exceeds its size limit. Entries with an unacknowledged change are never
        evicted (5.5).
        """
        if self._bytes() <= self._evict_at:
            return
        self.from_empty, self.has_evicted = False, True
        for table in self.tables:
            table.complete = False
        for share in (2, 1):  # first the older half of each table, then the rest if necessary
            for table in self.tables:
                older = islice(table.entries.values(), -(-len(table.entries) // share))
                for entry in [entry for entry in older if entry.generation <= table.acknowledged]:
                    del table.entries[entry.key]
            if self._bytes() <= self.max_bytes:
                break
        # so that entries that cannot be evicted are not scanned each time
        self._evict_at = max(self.max_bytes, self._bytes() * 5 // 4)

    def has_room(self, size: int) -> bool:
        """Reports whether a quarter of the working copy stays free if so many bytes are added."""
        return self._bytes() + size <= self.max_bytes * 3 // 4

    def _bytes(self) -> int:
        return sum(table.bytes(len(table.entries)) for table in self.tables)


def _monotonic_ms() -> int:
    return time.monotonic_ns() // 1_000_000

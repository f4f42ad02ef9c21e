"""Stages. A record is handled in two steps, collecting and processing, and a stage is where the first step ends and the second
begins.
"""

from __future__ import annotations

import logging
from bisect import bisect_left
from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from itertools import chain, compress, islice, repeat
from operator import length_hint, lt, not_
from types import SimpleNamespace
from typing import Any

from holdfast.engine.edgecodec.crossing import arrived
from holdfast.engine.state.undo import entry_back
from holdfast.engine.state.workingcopy import NO_ENTRY, Entry, Missing
from holdfast.engine.statecodec.codec import split
from holdfast.engine.statecodec.copies import copied
from holdfast.errors import USER_CODE, blame
from holdfast.functions import KeyedBatch

from .operators import Operator
from .shortcuts import Combine, RunMany

Each = Callable[[Any], Any]
Columns = Callable[[list[Any], Sequence[int]], None]
"""Takes the values of a batch, and the indexes of the records that they came from."""

PIECE = 512  # how many records' decoded values fit into the CPU cache
FEWEST_COMBINED = 4  # values
KEYS_CHECKED = 16  # the key function is called again for one in this many batches from other subtasks
UNCOMBINED = 16  # after a batch fails to combine, this many batches go value by value

log = logging.getLogger("holdfast")


def nothing(*_: Any) -> None:
    pass


def _released(values: list[Any], first: int, end: int) -> Iterator[list[Any]]:
    """Yields a part of a list in pieces, and replaces each piece with Nones when the next piece is requested."""
    for start in range(first, end, PIECE):
        stop = min(start + PIECE, end)
        yield values[start:stop]
        values[start:stop] = [None] * (stop - start)


class Stage:
    """The first operator with side effects on a path through the chain. The first step of a record ends here, and the second
    begins. After another stage, values arrive one by one at `each`."""

    def __init__(self, operator: Operator, selector: Each | None, behind: Stage | None) -> None:
        self.operator, self.selector, self.behind = operator, selector, behind
        self.tables = [] if operator.keyed and selector is None else operator.tables  # a stream without keys has no keyed state
        self.task: Any = operator.task
        self.grouped = self.task.copy.co_partitioned
        self.keyless = operator.keyed and selector is None
        self.call: Each = nothing
        self.routed = False  # its values come from other subtasks, which computed the keys
        self._batches = 0  # of routed values with text keys
        self._told = False  # whether an inconsistent key function was reported
        self.whole = False  # it takes a KeyedBatch at a time
        self.simple = False  # it has one table, and currently one value per record
        self.certain = False  # nothing can fail once the batch is collected
        self.times: Callable[[Sequence[int]], None] | None = None  # receives the timestamps of the next records
        self.combine: Combine | None = None  # handles many values at once, if no user function sees them
        self.run_many: RunMany | None = None  # only at the head of a chain, where each record is one value
        self._without_combining = 0  # remaining batches that are not combined
        self.reads_values = True  # False: the operator needs only keys and times
        self._owns_values = False  # no other code refers to the list of values
        self._missed = False  # the working copy lacked keys of the previous batch
        self.puts_out = False  # this stage or a later one emits records to the host
        self.values: list[Any] = []
        self.keys: Sequence[Any] = []
        self.records: Sequence[int] = []
        self.entries: list[Sequence[Entry]] = []  # for each table, one entry for each value

    def publishes(self) -> None:
        self.puts_out = True
        if self.behind is not None:
            self.behind.publishes()

    def reach(self, start: int, stop: int) -> int:
        """Returns the record up to which this stage may run in one step while catching up with other stages. A step cannot be
        interrupted, so a stage that emits to the host takes one record at a time. Otherwise the stage could overflow the send
        window (12.3)."""
        return start + 1 if self.puts_out else stop

    def clear(self) -> None:
        """Forgets the previous batch, because the next one may not reach this stage."""
        self.values, self.keys, self.records, self._owns_values = [], [], (), False

    def gather(self, columns: list[list[Any]]) -> None:
        """Moves the collected values of one piece of a batch to the end of `columns`, which are empty before the first piece."""
        parts = self._columns()
        if not columns:
            columns += [[] for _ in parts]
        for column, part in zip(columns, parts):
            column += part
        self.clear()

    def _columns(self) -> list[Sequence[Any]]:
        return [self.values if self.reads_values else [None] * len(self.values), self.keys, self.records]

    def take_gathered(self, columns: list[list[Any]]) -> None:
        """Takes the columns of all pieces, as if the batch had been collected at once."""
        (self.values, self.keys, self.records), self._owns_values = columns, True

    def _handed(self, first: int, end: int) -> Iterable[Any]:
        """Returns values to process. Gathered values are freed soon after they are processed, while they are still in the CPU
        cache.
        """
        if not self._owns_values or end - first <= PIECE:
            return self.values[first:end]
        return chain.from_iterable(_released(self.values, first, end))

    def collect(self, values: list[Any], records: Sequence[int]) -> None:
        """Notes the values of a batch. `records` holds the index of the record that each value came from."""
        self.values, self.records, self.keys = values, records, values
        if (selector := self.selector) is arrived:
            first, given = self.task.origins.first, self.task.arrived
            self.keys = self.operator.keys.column([given[first + record] for record in records])
        elif (sent := self._sent_text_keys()) is not None:
            self.keys = sent
        elif selector is not None:
            keys = self.operator.keys
            self.keys, self.values, self.records = self.task.for_all(
                lambda values: keys.select(selector, values), lambda value: keys.one(selector(value)), values, records,
                self.operator.uid,
            )
            if self.routed and self.keys:
                self._take_routed_keys()
        if self.grouped:
            partitions = self.task.partitions
            self.keys = [(partitions[record], key) for record, key in zip(self.records, self.keys)]

    def _sent_text_keys(self) -> list[str] | None:
        """Returns the keys by which a whole batch was routed here, if they are known to be ASCII texts. Now and then it returns
        None anyway, so that an inconsistent key function is still noticed."""
        if not self.routed or self.selector is None or self.operator.keys.plain_text is None or self.task.tolerance is not None:
            return None
        if self.task.is_reread:
            return None
        self._batches += 1
        batch = self.task.routed
        if self._batches % KEYS_CHECKED == 1 or len(batch.key_lengths) != len(self.records) or not batch.keys.isascii():
            return None
        lengths = [length - 1 for length in batch.key_lengths]
        return None if -1 in lengths else split(lengths, batch.keys.decode())

    def _take_routed_keys(self) -> None:
        """Makes values keep the keys by which they were routed here. The key function was called again only to learn the keys'
        type.
        """
        batch, first, keys = self.task.routed, self.task.origins.first, self.operator.keys
        lengths = [length - 1 for length in batch.key_lengths]
        if self.task.origins.has_withdrawals:  # which have no keys
            lengths = [max(length, 0) for length in lengths]
        if -1 in lengths or (packed := keys.codec.pack(self.keys)) == (lengths, batch.keys):
            return
        sent = split(lengths, batch.keys)
        sent = sent if len(sent) == len(self.records) else [sent[first + record] for record in self.records]
        if packed != (list(map(len, sent)), b"".join(sent)):
            self.keys = list(map(keys.read, sent))
            if not self._told:
                self._told = True
                log.warning(
                    "%s: the function of key_by gave one value two different keys. The first one counts; after a restart a "
                    "record that is read again may get another key", self.operator.uid,
                )

    def leave_out(self, failed: Container[int]) -> None:
        """Drops the values of records that have failed since the values were collected. A record may fail on another of its
        values, or in another stage.
        """
        kept = [record not in failed for record in self.records]
        self.values, self.keys = list(compress(self.values, kept)), list(compress(self.keys, kept))
        self.records = list(compress(self.records, kept))

    def look_up(self) -> Missing:
        """Finds the entries of all keys, and returns the keys that the working copy lacks."""
        missing: Missing = []
        self.entries = []
        distinct = set(self.keys) if self._missed and self.task.placement is None else None
        for table in self.tables:
            if distinct and (absent := distinct.difference(table.entries)):  # `complete` will look for every entry anyway
                self.entries.append([None] * len(self.keys))  # type: ignore[list-item]
                missing.append((table, absent))
                continue
            entries = table.find(self.keys)
            self.entries.append(entries)
            if not all(entries):
                missing.append((table, set(compress(self.keys, map(not_, entries)))))
        self._missed = bool(missing)
        if missing and self.task.placement is not None:
            table, batch = self.tables[0], self.task.batch
            new = zip(self.records, self.keys, self.entries[0])
            anywhere = self.operator.keys.matches_nothing  # such a key may be in any partition
            placed = ((batch[record], key) for record, key, entry in new if entry is None and not anywhere(key[1]))
            self.task.placement.look(table.entries, placed)
        if self.task.undo is not None:
            records = self.records
            rising = isinstance(records, range) or all(map(lt, records, islice(records, 1, None)))
            self.simple = rising and len(self.tables) == 1
        return missing

    def complete(self) -> None:
        """Adds the missing entries, once the working copy has them."""
        for i, (table, entries) in enumerate(zip(self.tables, self.entries)):
            if not all(entries):
                self.entries[i] = list(map(table.entries.__getitem__, self.keys))

    def run(self, start: int, stop: int, inbox: Any) -> int:
        """Processes the records from `start` to `stop`, but returns after the current record if the inbox has an event. Returns
        the index of the next record."""
        records, call = self.records, self.call
        first, end = bisect_left(records, start), bisect_left(records, stop)
        self.task.several, self.operator.keyless = False, self.keyless
        if self.run_many is not None and end - first >= FEWEST_COMBINED and (done := self.run_many(self, first, end, inbox)):
            first += done
            if inbox or first == end:
                return stop if first == end else records[first]
        if self.whole:
            step = 1 if self.task.origins.has_labels else max(end - first, 1)  # the effects of a revision keep its label
            for i in range(first, end, step):
                self._run_batch(i, i + step, [entries[i : i + step] for entries in self.entries])
        elif self._combined(first, end):
            pass
        elif len(self.tables) == 1:
            (table,), left = self.tables, iter(self.entries[0][first:end])
            self.task.hand = records, left, end
            if self.times is not None:
                self.times(self.task.origins.times_for_windows(records[first:end]))
            try:
                for table.current, value in zip(left, self._handed(first, end)):
                    call(value)
                    if inbox:
                        i = end - length_hint(left)
                        if i == end or records[i] != records[i - 1]:
                            return records[i - 1] + 1
            except USER_CODE as error:
                self._blame(error, records[end - length_hint(left) - 1])
                raise
        else:
            return self._run_tables(first, end, inbox) or stop
        return stop

    def _run_tables(self, first: int, end: int, inbox: Any) -> int | None:
        """Processes values for any number of tables. Returns the next record if it ends early."""
        records, call, operator, left = self.records, self.call, self.operator, iter(self.keys[first:end])
        spare = SimpleNamespace(), repeat(None)  # the outer loop sets three tables directly, much faster than a nested loop
        columns: Any = [(table, iter(entries[first:end])) for table, entries in zip(self.tables, self.entries)]
        (one, of_one), (two, of_two), (three, of_three), *more = columns + [spare] * (3 - len(columns))
        rows = zip(left, of_one, of_two, of_three, self._handed(first, end))
        self.task.hand = records, left, end
        if self.times is not None:
            self.times(self.task.origins.times_for_windows(records[first:end]))
        try:
            for operator.key, one.current, two.current, three.current, value in rows:
                if more:
                    for table, entries in more:
                        table.current = next(entries)
                call(value)
                if inbox:
                    i = end - length_hint(left)
                    if i == end or records[i] != records[i - 1]:
                        return records[i - 1] + 1
        except USER_CODE as error:
            self._blame(error, records[end - length_hint(left) - 1])
            raise
        return None

    def _combined(self, first: int, end: int) -> bool:
        """Offers all values to the operator at once, and reports whether the operator has handled them."""
        if self.combine is None or end - first < FEWEST_COMBINED:
            return False
        if self._without_combining:
            self._without_combining -= 1
            return False
        records = self.records[first:end]
        self.task.hand = records, (), 1
        if self.combine(self.entries[0][first:end], self.values[first:end], self.task.origins.times_for_windows(records)):
            return True
        self._without_combining = UNCOMBINED
        return False

    def run_undoable(self, start: int, stop: int, inbox: Any) -> int:
        """Like `run`, but undoes a record on which a function fails, and continues with the other records. This method handles
        the common case of one table and one value per record, where local variables can hold everything that a record may
        change."""
        undo, records, call = self.task.undo, self.records, self.call
        first, end = bisect_left(records, start), bisect_left(records, stop)
        if self._combined(first, end):
            return stop
        (table,), left, steps, rows = self.tables, iter(self.entries[0][first:end]), undo.steps, undo.counter()
        self.task.hand, self.task.several, self.operator.keyless = (records, left, end), False, False
        if self.times is not None:
            self.times(self.task.origins.times_for_windows(records[first:end]))
        for entry, value in zip(left, self._handed(first, end)):
            if steps:
                steps.clear()
            table.current, held, change, generation, mark = entry, entry.value, entry.change, entry.generation, rows()
            try:
                call(value)
            except USER_CODE as error:
                undo.mark = mark
                steps.insert(0, (entry_back, (table, entry, held, change, generation)))
                undo.back()
                self.task.fail(records[end - length_hint(left) - 1], error, self.operator.uid)
            if inbox:
                return records[end - length_hint(left) - 1] + 1
        return stop

    def note(self, start: int, stop: int) -> None:
        """Saves everything that `run` may change for these records, so that the changes can be undone."""
        first, end = bisect_left(self.records, start), bisect_left(self.records, stop)
        for table, entries in zip(self.tables, self.entries):
            self.task.undo.entries_of(table, entries[first:end])

    def run_one(self, i: int) -> None:
        """Processes one value in a way that can be undone. If the value may be retried, the function gets a copy."""
        values = self.values
        if self.task.retries and not self.task.reuses_objects:
            kept, values[i] = values[i], copied(values[i])
            try:
                self._run_one(i)
            finally:
                values[i] = kept
        else:
            self._run_one(i)

    def _run_one(self, i: int) -> None:
        steps, self.operator.key, self.operator.keyless = self.task.undo.steps, self.keys[i], self.keyless
        self.task.hand, self.task.several = (self.records, (), i + 1), False
        if self.times is not None:
            self.times(self.task.origins.times_for_windows(self.records[i : i + 1]))
        for table, entries in zip(self.tables, self.entries):
            entry = table.current = entries[i]
            steps.append((entry_back, (table, entry, entry.value, entry.change, entry.generation)))
        if self.whole:
            self._run_batch(i, i + 1, [entries[i : i + 1] for entries in self.entries])
        else:
            self.call(self.values[i])

    def _blame(self, error: BaseException, record: int) -> None:
        blame(error, self.operator.uid)
        self.task.failing = record

    def _run_batch(self, first: int, end: int, columns: list[Sequence[Entry]]) -> None:
        keys = list(self.keys[first:end])
        if self.behind is None:
            self.task.hand, self.task.several = (self.records, (), first + 1), self.records[first] != self.records[end - 1]
        if self.grouped:
            keys = [key for _, key in keys]
        for table, entries in zip(self.tables, columns):
            table.hand({key: entry for key, entry in zip(keys, entries)})  # faster than dict(zip(...))
        try:
            self.call(KeyedBatch(self.values[first:end], self.operator.keys.given(keys)))
        except USER_CODE as error:
            if self.behind is None:
                self._blame(error, self.records[first])
                self.task.together = len(set(self.records[first:end]))
            raise

    def each(self, value: Any) -> None:
        """Handles a value from the current record of another stage. A missing key is fetched immediately."""
        try:
            key = value if self.selector is None else self.operator.keys.one(self.selector(value))
            if self.grouped:
                key = self.behind.operator.held_key()[0], key  # type: ignore[union-attr]
            self.operator.key, self.operator.keyless = key, self.keyless
            for table in self.tables:
                if key not in table.entries:
                    self._fetch_alone(key)
                table.current = table.entries[key]
                if self.task.undo is not None:
                    self.task.undo.entry(table, table.current)
            if self.tables is not self.operator.tables:
                for table in self.operator.tables:
                    table.current = NO_ENTRY
            if self.whole:
                self.values, self.keys = [value], [key]
                self._run_batch(0, 1, [[table.current] for table in self.tables])
            else:
                self.call(value)
        except USER_CODE as error:
            blame(error, self.operator.uid)
            raise

    def _fetch_alone(self, key: Any) -> None:
        tables = [table for table in self.tables if key not in table.entries]
        self.task.fetch([(table, [key]) for table in tables])
        for table in tables:
            if not (table.complete or table.copy.has_all_keys()):
                self.task.note_miss(table, key)

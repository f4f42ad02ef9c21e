"""The chain of operators of one attempt. Records are handled in two steps. First, `collect` takes a whole batch as far as the
stages, which are the first operators with side effects. Then `run` passes the records through the stages one by one."""

from __future__ import annotations

import asyncio
from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack
from functools import partial
from itertools import chain, compress
from operator import length_hint
from typing import Any

from holdfast._proto import operator_pb2 as pb
from holdfast.engine.edgecodec.crossing import Head, Pickled, Reread, Typed
from holdfast.engine.edgecodec.fromnodes import Records, Rows
from holdfast.engine.probe.functiontimes import FunctionTimes
from holdfast.engine.probe.samples import Samples
from holdfast.engine.probe.totals import Totals
from holdfast.engine.records.failures import Failed, Moved, Tolerance, message, text
from holdfast.engine.records.origins import NOWHERE, REVISED, Origins, Place
from holdfast.engine.records.stamps import PLAIN, Label
from holdfast.engine.state.undo import Undo
from holdfast.engine.state.workingcopy import NO_ENTRY, Missing, WorkingCopy
from holdfast.engine.statecodec.copies import copied, copied_all, repeats
from holdfast.engine.transport.sinks import Output, Published
from holdfast.errors import USER_CODE, Failure, HoldfastError, StateError, TooLargeError, blame, blamed
from holdfast.functions import collected, instance
from holdfast.metrics import Registry
from holdfast.schemas import NO_VALUE, WithGaps

from .envelope import OF_RECORD, Envelope
from .operators import Operator
from .outlets import Outlet
from .placement import placement
from .resultflow import Flow
from .stages import PIECE, Columns, Each, Stage, nothing
from .timekeeper import Timekeeper
from .timerqueue import Ask
from .units import Units
from .withdrawals import Routes


def _no_timers(*_: Any) -> Any:
    raise RuntimeError("a timer fired, but no operator of this subtask has timers")


def _only(results: list[Any]) -> Any:
    """Returns a deserializer's value for one record."""
    if len(results) != 1:
        raise RuntimeError(f"the deserializer raised StopIteration, or returned {len(results)} values for a record")
    return results[0]


def _afresh(call: Callable[..., Any], keep: Any, copies: bool, value: Any, *more: Any) -> Any:
    """Calls a function in a way that lets it be called again with the same value. A generator runs here, in `keep`."""
    result = call(copied(value) if copies else value, *more)
    return result if keep is None else next(keep(iter([result])))


class Task:
    """The chain of an attempt. It belongs to the processing thread."""

    def __init__(
        self, assign: pb.Assign, restored: dict[tuple[str, str], bytes], copy: WorkingCopy, published: Published,
        fetch: Callable[[Missing], None],
    ) -> None:
        self.copy, self.restored, self.published = copy, restored, published
        self.fetch = fetch  # fetches keys in the middle of a record
        self.subtask = assign.subtask_index, assign.parallelism, assign.attempt
        self.reading = assign.readings[-1].id if assign.readings else ""  # of the job (8.8)
        self.state_ids = {(state.operator_uid, state.state_name): state.id for state in assign.state_ids}
        self.key_types = {keys.operator_uid: keys.type for keys in assign.key_types}
        self.leaving = {(edge.operator_uid, edge.input): edge for edge in assign.outputs}
        self.heads: dict[int, Head] = {}  # keyed by edge number; empty if the chain has a source
        self.made: dict[Any, Any] = {}  # the objects that the inputs of an operator share
        self.outlets: dict[Each, Outlet] = {}  # by the function that takes the same results one by one
        self._opened: dict[str, tuple[Operator, Any]] = {}
        self._origin: Head | None = None  # of the batch in hand
        self.stages: list[Stage] = []
        self.outputs: list[Output] = []
        self.functions: list[tuple[Operator, Any]] = []
        self.partitions: list[int] = []
        self.placement = placement(assign)
        self.batch: list[Any] = []  # the records of `collect`
        self.origins = Origins(assign)
        self.hand: tuple[Sequence[int], Any, int] = (), (), 0  # a stage's records, an iterator after the current one, and the end
        self.least: int | None = None  # the minimum run if functions precede the stages, else None
        self.several = False  # several records are being processed together
        self.failing: int | None = None  # the index of the record on which user code failed
        self.together = 1  # how many records the failed call had
        self.tolerance: Tolerance | None = None  # receives failed records; without it, the attempt fails
        self.undo: Any = None  # an Undo, if there is a tolerance
        self.failed: dict[int, Failed] = {}  # the batch's failed records, held until earlier records are done
        self.retries = False  # some policy retries units
        self.totals, self.units = Totals(), Units(self)
        self.metrics, self.samples, self.function_times = Registry(), Samples(self.timestamp), FunctionTimes()
        self._collect = self.function_times.marked(self._deserialize_and_pass, assign.operator_uid)
        self.ended = {(record.topic, record.partition, record.offset) for record in assign.failed_records}
        self.deserialize: Callable[[list[Any]], list[Any]] = list
        self.makes_new_values = False  # the deserializer is known never to return the same object twice
        self._gaps = False  # the deserializer may have skipped records of the batch
        self._indexes: list[int] = []  # 0, 1, 2 and so on; a range would make an object for each number of each batch
        self.head: Columns = nothing
        self.uid = assign.operator_uid  # of the first operator
        self.reuses_objects = False  # values go from function to function without being copied
        self.job, self.completed = "", assign.latest_completed_id
        self.arrived: Sequence[Any] = ()  # the keys of the current batch, if another program computed them
        self.routed = pb.OutputBatch()  # the current batch, if another subtask has sent it
        # Whether the current batch may hold rows as JSON. Such a row lacks any change that the sender's key function made to it.
        self.is_reread = False
        self._settled = self._most = 0
        self.note_miss: Callable[[Any, Any], None] = lambda table, key: None  # a key has cost a round trip of its own
        self.ask_due: Ask = _no_timers  # asks for timers that are due
        self.ask_in_record: Ask = _no_timers  # like ask_due, but in the middle of a record
        self.strict, self.has_data_time, self.checkpoints = assign.strict_time, assign.data_time, assign.checkpoints_enabled
        self.closed_windows = {closed.operator_uid: closed.through_ms for closed in assign.closed_windows}
        self.ended_through = {  # by operator, the time up to which an earlier run emitted results when it ended
            one.operator_uid: one.ended_through_ms for one in assign.closed_windows if one.HasField("ended_through_ms")
        }
        self.out_of_orderness = assign.max_out_of_orderness_ms if assign.HasField("max_out_of_orderness_ms") else None
        self.withdrawals = Routes()
        self.unstamped_through = {  # by operator, the time up to which earlier versions emitted unstamped results
            of.operator_uid: of.unstamped_through_ms for of in assign.closed_windows if of.HasField("unstamped_through_ms")
        }
        self.restored_watermarks = dict(assign.restored_watermarks_ms)  # of windows and joins, until the first watermark comes
        self.envelope = OF_RECORD  # of the current value; only `send` and the start and end of a timer change it
        self.takes_shortcuts = True
        self.is_restored = assign.restored_checkpoint_id > 0
        self.next_checkpoint = assign.restored_checkpoint_id + 1  # the lowest id that the next cut can have
        self.time = Timekeeper(self)
        self.event_time = assign.event_time
        self.is_table = assign.loads_table  # its source is read to the end before time advances
        self.joins_table = False  # one of its inputs is the table of a join
        self.follows_nodes = False  # its records come straight from a source that the nodes read
        self._loop: asyncio.AbstractEventLoop | None = None

    def tolerate(self, tolerance: Tolerance) -> None:
        """Makes the task skip or retry records on which user code fails. It is called when the chain is complete."""
        self.tolerance, self.retries = tolerance, tolerance.retries
        self._set_undo(Undo(list(self.outputs), self.totals.counts))
        for letters in tolerance.letters:
            self.outputs += letters.outputs  # those are not undone

    def look_at_sizes(self, most: int) -> None:
        """Checks after each record whether a value of keyed state exceeds the given size, or stops checking if the size is 0. The
        check is slow. The check is used only after an attempt has found an oversized value during a flush, where the record that
        produced the value is unknown."""
        self._most = most
        if self.tolerance is None:
            self._set_undo(Undo(list(self.outputs), self.totals.counts) if most else None)

    def _set_undo(self, undo: Undo | None) -> None:
        self.undo = undo
        for operator, _ in self.functions:
            timers = [timers.table for timers in operator.time.timers.values()]
            for state in (*operator.tables, *timers, *(state for _, state in operator.operator_states)):
                state.undo = undo

    def operator(
        self, uid: str, keyed: bool, function: Any, key_type: Any = None, flow: Flow | None = None
    ) -> tuple[Operator, Any]:
        """Opens a function for this attempt, once for all of its inputs."""
        if uid in self._opened:
            return self._opened[uid]
        operator, function = Operator(uid, keyed, self, flow), instance(function)
        self.functions.append((operator, function))
        try:
            operator.keys.declare(key_type)
            operator.open(function)
        except USER_CODE as error:
            blame(error, uid)
            raise
        return self._opened.setdefault(uid, (operator, function))

    def failed_records(self) -> int:
        """Returns how many records the attempt has skipped. Any thread may call this method."""
        return self.tolerance.count if self.tolerance is not None else 0

    def collect(self, records: list[Any], done: int = 0, first: int = 0, run_ends: Sequence[int] = ()) -> Missing:
        """Runs the first step for some records. The caller passes the number of earlier records, and the batch index of the first
        record. Returns the keys that the second step needs and the working copy lacks."""
        if self._origin is None:
            self.origins.read(records, run_ends)
        else:
            self.origins.first = first
        if self.tolerance is not None:
            self.tolerance.begin(done)
        self.failing, self.together, self.batch, self.failed, self._settled = None, 1, records, {}, 0
        self.totals.begin()
        for stage in self.stages:
            stage.clear()
        if self.ended or self.origins.has_withdrawals:
            kept = [index for index in self._without_ended(records) if self.origins.withdrawal(index) is None]
            self._collect([records[index] for index in kept], kept)
        elif len(records) > PIECE and self._takes_pieces():
            self._collect_pieces(records)
        else:
            self._collect(records, range(len(records)))
        if self.failed:
            for stage in self.stages:
                stage.leave_out(self.failed)
        return list(chain.from_iterable(stage.look_up() for stage in self.stages))

    def _takes_pieces(self) -> bool:
        """Reports whether the client's JSON deserializer reads a source, and no coroutine function wants many values at once."""
        return self.makes_new_values and self._origin is None and self.least in (None, 1)

    def runs_pieces(self) -> bool:
        """Reports whether both steps should handle one piece at a time, because no request and no stage would gain from a whole
        batch.
        """
        gains = any(stage.whole or stage.certain or stage.combine for stage in self.stages)
        return self.copy.has_all_keys() and self._takes_pieces() and not gains

    def _deserialize_and_pass(self, records: list[Any], indexes: Sequence[int]) -> None:
        self._gaps = False
        values, _, indexes = self.for_all(self._deserialize_all, self._deserialize_one, records, indexes, self.uid)
        if self._gaps:
            kept = [value is not NO_VALUE for value in values]
            values, indexes = list(compress(values, kept)), list(compress(indexes, kept))
        self.head(values, indexes)

    def _collect_pieces(self, records: list[Any]) -> None:
        """Passes a few records at a time through all functions, so that their values stay in the CPU cache."""
        gathered: list[list[list[Any]]] = [[] for _ in self.stages]
        self._indexes += range(len(self._indexes), len(records))
        for piece in self.origins.pieces(PIECE):
            self._collect(records[piece.start : piece.stop], self._indexes[piece.start : piece.stop])
            for stage, columns in zip(self.stages, gathered):
                stage.gather(columns)
        for stage, columns in zip(self.stages, gathered):
            stage.take_gathered(columns)

    def _deserialize_all(self, records: list[Any]) -> list[Any]:
        """Deserializes all records. Deserializers create new values, so the values are not copied. A deserializer that returns
        the same object twice is called record by record.
        """
        values = self.deserialize(records)
        self._gaps = type(values) is WithGaps
        return values if self.makes_new_values or self.reuses_objects or not repeats(values) else []

    def _deserialize_one(self, record: Any) -> Any:
        value = _only(self.deserialize([record]))
        self._gaps |= value is NO_VALUE
        return value if self.reuses_objects else copied(value)

    def chooses_key_type(self) -> bool:
        """Reports whether the next records decide the type of some keys, in a program that skips keys of another type."""
        return self.tolerance is not None and any(stage.selector and not stage.operator.keys.known_type for stage in self.stages)

    def enter(self, body: pb.Input) -> list[Any]:
        """Begins a batch from another subtask. Returns the batch's records in their held form."""
        self._origin = head = self.heads[body.edge_id]
        self.origins.enter(body.batch)
        self.routed, self.is_reread = body.batch, type(head.codec) is Reread
        if head.keys is not None:
            lengths = [max(length - 1, 0) for length in body.batch.key_lengths]  # a withdrawal has no key
            self.arrived = head.keys.unpack(b"\x01" * len(lengths), lengths, body.batch.keys)
        self.deserialize, self.head = head.codec.give_all, head.take
        self.makes_new_values = type(head.codec) in (Pickled, Reread, Typed, Rows)
        if not self.origins.has_withdrawals:
            return head.codec.read(body.batch)
        lengths = body.batch.value_lengths  # 0 for a withdrawal
        held = iter(head.codec.unpack([length - 1 for length in lengths if length], body.batch.values))
        return [next(held) if length else None for length in lengths]

    def next_place(self, records: list[Any], index: int) -> Place | None:
        """Returns the source record that a batch record is or derives from. It is called before the record is collected."""
        if self._origin is None:
            self.origins.read(records[index : index + 1])
        else:
            self.origins.first = index
        return self.origins.place(0)

    def in_hand(self) -> int | None:
        """Returns the index of the current record, if there is one."""
        records, left, end = self.hand
        at = end - length_hint(left) - 1
        return records[at] if 0 <= at < len(records) else None

    def send(self, envelope: Envelope, emit: Callable[..., object], *args: object) -> None:
        """Runs `emit(*args)`. The values that it passes downstream travel in the given envelope. If that has no label, they keep
        the label of the current value."""
        outer = self.envelope
        self.envelope = envelope if envelope[1] is not None or outer[1] is None else (envelope[0], outer[1])
        try:
            emit(*args)
        finally:
            self.envelope = outer

    def came(self) -> tuple[int, Any, int]:
        """Returns the time, the split and the offset of the current value. If several records are processed together, it has the
        first one's time and no origin."""
        own_time, label = self.envelope
        if label is PLAIN and own_time is not None and (self.several or not self.hand[0]):  # the usual result of a join
            return own_time, NOWHERE, 0
        index = self.in_hand()
        if label is not None and label is not PLAIN:
            return self.timestamp() or 0, REVISED if label.stamp is None else label, 0
        if index is None:
            return own_time or 0, NOWHERE, 0
        time = self.origins.time(index) if own_time is None else own_time
        if self.several or label is PLAIN and self.origins.label(index):
            return time, NOWHERE, 0
        return time, self.origins.split(index), self.origins.offset(index)

    def current_label(self) -> Label | None:
        """Returns the label of the current value, if the value derives from a provisional or revised result."""
        label = self.envelope[1]
        if label is not None or not self.origins.has_labels:
            return None if label is PLAIN else label
        index = self.in_hand()
        return None if index is None or self.several else self.origins.label(index)

    def revised(self) -> bool:
        """Reports whether the current value comes from a revised result."""
        label = self.current_label()
        return label is not None and label.revision

    def timestamp(self) -> int | None:
        """Returns the current timestamp. This is the timestamp of the record or timer, or the timestamp that a function has given
        to its output.
        """
        if (own_time := self.envelope[0]) is not None:
            return own_time
        records, left, end = self.hand
        at = end - length_hint(left) - 1  # in_hand and time_of, inlined to save two calls
        return self.origins.time(records[at]) or (0 if self.event_time else None) if 0 <= at < len(records) else None

    def time_of(self, index: int) -> int | None:
        """Returns the timestamp of a record of the batch, if it has one. In a job with event time, every record has one."""
        return self.origins.time(index) or (0 if self.event_time else None)

    def time_and_headers(self) -> tuple[int | None, Sequence[tuple[str, bytes | None]]]:
        """Returns the timestamp and the headers of the current record. Records from another subtask have no headers."""
        index, time = self.in_hand(), self.timestamp()
        return time, () if index is None or self._origin is not None else self.batch[index].headers() or ()

    def shown(self, index: int) -> Any:
        """Describes a record of the batch for messages. For a record from another subtask, the description shows the emitted
        value and the source position.
        """
        record, head = self.batch[index], self._origin
        if head is None:
            return record
        if isinstance(head.codec, (Records, Rows)):
            read = head.codec.original(self.routed, self.origins.first + index, record)
            return Moved(head.origin, self.origins.place(index), None, read.value(), read)
        return head.shown(record, self.origins.place(index))

    def _without_ended(self, records: list[Any]) -> list[int]:
        """Returns the indexes of all records, except those that have ended earlier attempts."""
        kept = []
        for index in range(len(records)):
            place = self.origins.place(index)
            if place is not None and place[1:] in self.ended:
                why = "its process repeatedly ended, or took longer than a checkpoint may, while processing this record"
                self.fail(index, HoldfastError(why), self.uid)
            else:
                kept.append(index)
        return kept

    def for_all(
        self, whole: Each, one: Each, values: list[Any], records: Sequence[int], operator: str
    ) -> tuple[list[Any], list[Any], Sequence[int]]:
        """Calls a function without side effects for all values at once or, if that fails, for one value at a time. Returns the
        results with their values and records."""
        try:
            if len(results := whole(values)) == len(values):
                return results, values, records
        except Failure:
            raise
        except USER_CODE:
            pass  # the error recurs below, with the value that causes it
        return self.for_each(one, values, records, operator, changes=False)

    def for_each(
        self, call: Callable[..., Any], values: list[Any], records: Sequence[int], operator: str, *more: Iterable[Any],
        keep: Callable[[Iterator[Any]], Iterator[Any]] | None = None, changes: bool = True,
    ) -> tuple[list[Any], list[Any], Sequence[int]]:
        """Calls a side-effect-free function with each value and the matching item of `more`. Returns the results with their
        values and records, omitting the records on which the function fails. `keep` receives each result before the next call.
        `changes` means that the function may modify its value, so a function that may be called again gets a copy."""
        if self.retries:
            call, keep = self.units.retried(partial(_afresh, call, keep, changes and not self.reuses_objects), operator), None
        results: list[Any] = []
        columns, wrong = list(map(iter, (values, *more))), set()
        self.hand, self.several = (records, columns[0], len(values)), False
        while len(results) < len(values):
            try:
                calls = map(call, *columns)
                results.extend(calls if keep is None else keep(calls))  # results before an error are kept
                if len(results) < len(values):
                    raise RuntimeError("the function raised StopIteration")  # where it does, `map` just ends
            except USER_CODE as error:
                wrong.add(len(results))
                self.fail(records[len(results)], error, operator)
                results.append(None)
        if not wrong:
            return results, values, records
        kept = [i not in wrong for i in range(len(values))]
        return list(compress(results, kept)), list(compress(values, kept)), list(compress(records, kept))

    def fail(self, record: int, error: BaseException, operator: str) -> None:
        """Notes a record on which an operator's code failed. Raises the error if failures are not tolerated."""
        if self.tolerance is None or not self.tolerance.passes_over(error, operator):
            blame(error, operator)
            self.failing = record
            raise error
        self.failed.setdefault(record, Failed(error, blamed(error, operator)))
        if self.tolerance.too_many(self.failed, record):
            self._settle(record + 1)

    def _settle(self, stop: int) -> None:
        """Counts the failed records before the index `stop`, and passes them to the failure policy."""
        for record in sorted(record for record in self.failed if self._settled <= record < stop):
            self.failing = record  # blame this record if its dead letter cannot be written
            shown, why = self.shown(record), self.failed[record]
            self.count_failed(shown, why)
            self.tolerance.take(record, shown, why)  # type: ignore[union-attr]
        self.failing = None
        self._settled = max(self._settled, stop)

    def count_failed(self, record: Any, why: Failed) -> None:
        """Counts a skipped unit for the operator whose code has failed. A key function that runs before an edge counts for the
        sending operator, since a subtask reports only the operators of its own chain."""
        senders = [edge.from_uid for (uid, _), edge in self.leaving.items() if uid == why.operator]
        tally = self.totals.of(senders[0] if senders and why.operator not in self.totals else why.operator)
        if self.tolerance.policy(why.error, why.operator).letters is None:  # type: ignore[union-attr]
            tally.skipped += 1
        else:
            tally.dead_lettered += 1
        self.samples.failed(tally.uid, record, why.error)
        if "failed" not in tally.notices:
            tally.notice("failed", message(record, why), logged=True)

    def without_bad_keys(self, limit: int) -> Missing:
        """Fails the records whose keys cannot be stored or exceed the size limit. Returns the keys that are still missing."""
        for stage in self.stages:
            for record, key in zip(stage.records, stage.keys if stage.tables else ()):
                try:
                    ((size,), _) = stage.operator.keys.pack([key[1] if stage.grouped else key])
                    if size > limit:
                        raise TooLargeError(f"a key has {size} bytes, but at most {limit} are allowed")
                except StateError as error:
                    self.fail(record, error, stage.operator.uid)
        for stage in self.stages:
            stage.leave_out(self.failed)
        return list(chain.from_iterable(stage.look_up() for stage in self.stages))

    def complete(self) -> None:
        """Completes the batch once its missing keys have arrived."""
        for stage in self.stages:
            stage.complete()

    def run(self, start: int, stop: int, inbox: Any) -> int:
        """Runs the second step. The first stage decides where a cut is made, and the other stages catch up with the first."""
        if self.undo is not None and not all(stage.certain for stage in self.stages):
            stop = self._run_undoable(start, stop, inbox)
        elif self.stages:
            stop = self._run(start, stop, inbox)
        if self.undo is not None:
            self._settle(stop)
            self.units.settle()
        if self.origins.has_withdrawals:
            self._take_withdrawals(start, stop)
        self.totals.passed(start, stop, self.failed)
        if self._origin is None:
            self.totals.read(self.uid, stop - start)
        for table in self.copy.tables:
            table.current = NO_ENTRY
            table.hand({})
        return stop

    def _take_withdrawals(self, start: int, stop: int) -> None:
        """Handles the withdrawals among the records from `start` to `stop`. A withdrawal does not affect newer versions, and so
        may be handled after later records. But each withdrawal must be handled before the next cut or watermark.
        """
        for withdrawal in filter(None, map(self.origins.withdrawal, range(start, stop))):
            self._origin.withdraw(withdrawal)  # type: ignore[union-attr]

    def _run(self, start: int, stop: int, inbox: Any) -> int:
        first, *others = [stage for stage in self.stages if stage.records] or self.stages
        while start < stop:
            end = min(stage.reach(start, stop) for stage in (first, *others)) if others or first.certain else stop
            end = first.run(start, end, inbox)
            for stage in others:
                stage.run(start, end, ())
            start = end
            if inbox:
                break
        return start

    def _run_undoable(self, start: int, stop: int, inbox: Any) -> int:
        """Like `run`, but undoes records that fail."""
        stages, undo = [stage for stage in self.stages if stage.records], self.undo
        if len(stages) == 1 and stages[0].whole and not self._most:
            if self._run_together(stages[0], start, stop):
                return stop
            inbox = ()  # otherwise the rest would be tried together again, and might fail again
        elif len(stages) == 1 and stages[0].simple and not (self._most or self.retries):
            return stages[0].run_undoable(start, stop, inbox)
        places, steps, rows = [bisect_left(stage.records, start) for stage in stages], undo.steps, undo.counter()
        record, backoff = start, None
        while record < stop:
            if steps:
                steps.clear()
            undo.mark = rows()
            try:
                for n, stage in enumerate(stages):
                    records, i = stage.records, places[n]
                    while i < len(records) and records[i] <= record:
                        if records[i] == record:  # otherwise another value of its record has failed
                            stage.run_one(i)
                        i += 1
                    places[n] = i
                if self._most:
                    self._check_sizes()
            except USER_CODE as error:
                undo.back()
                if backoff := self.units.wait_to_retry(error, stage.operator.uid, backoff):
                    places = [bisect_left(stage.records, record) for stage in stages]
                    continue
                self.fail(record, error, stage.operator.uid)
            record, backoff = record + 1, None
            if inbox:
                break
        return record

    def _check_sizes(self) -> None:
        for table, entry in self.undo.entries():
            try:
                table.check(entry, self._most)
            except TooLargeError as error:
                blame(error, next(operator.uid for operator, _ in self.functions if table in operator.tables))
                raise

    def _run_together(self, stage: Stage, start: int, stop: int) -> bool:
        """Runs a batch function, and undoes all its effects if it fails."""
        self.undo.begin()
        stage.note(start, stop)
        values = stage.values
        try:
            stage.values = values if self.reuses_objects else copied_all(values)  # the unchanged values may be needed again
            stage.run(start, stop, ())
        except USER_CODE:
            self.undo.back()
            return False
        finally:
            stage.values = values
        return True

    def snapshot(self, checkpoint: int) -> list[pb.OperatorState]:
        """Returns the operator state between two records. Checkpoint 0 means the end of the source."""
        states = []
        for operator, function in self.functions:
            if hasattr(function, "snapshot_state"):
                try:
                    function.snapshot_state(checkpoint)
                except USER_CODE as error:
                    raise StateError(f"operator {operator.uid}: {text(error)}") from error
            for spec, state in operator.operator_states:
                states.append(pb.OperatorState(operator_uid=operator.uid, state_name=spec.name, content=state.content()))
        return states

    def close(self) -> None:
        for letters in self.tolerance.letters if self.tolerance is not None else ():
            letters.close()
        functions, self.functions = self.functions, []
        with ExitStack() as closing:  # if one fails to close, the others are still closed
            if self._loop is not None:
                closing.callback(self._loop.close)
            for _, function in reversed(functions):
                if hasattr(function, "close"):
                    closing.callback(function.close)

    def waiting(self, call: Callable[..., Any], single: bool) -> Callable[..., Any]:
        """Wraps a coroutine function as a function that waits for the coroutine's result, or for all values that the coroutine
        yields.
        """
        return lambda *args: self.wait_for(call(*args) if single else collected(call(*args)))

    def wait_for(self, coroutine: Any) -> Any:
        if self._loop is None:
            self._loop = asyncio.new_event_loop()
        return self._loop.run_until_complete(coroutine)

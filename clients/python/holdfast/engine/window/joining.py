"""The program's settings for a join, and how one pair is joined."""

from __future__ import annotations

import dataclasses
import struct
from collections.abc import Callable, Iterable, Iterator, Sequence
from types import GeneratorType, NoneType
from typing import Any

from holdfast._proto import error_pb2 as errors
from holdfast._proto import job_pb2 as job
from holdfast._proto import operator_pb2 as pb
from holdfast.changes import row_in
from holdfast.engine.chain.builtin import Builtin
from holdfast.engine.chain.outlets import Encoded, Outlet
from holdfast.engine.probe.totals import moment
from holdfast.engine.provisional.inputs import Input, Inputs, Results
from holdfast.engine.records.failures import Unit
from holdfast.engine.records.origins import NOWHERE, Came
from holdfast.engine.records.stamps import PLAIN, Label
from holdfast.engine.state.workingcopy import Entry
from holdfast.engine.statecodec.codec import same
from holdfast.errors import USER_CODE, Failure, StateError, blame
from holdfast.functions import OutputTag, RuntimeContext, default_name
from holdfast.timers import DATA_TIME

from .windowstate import Values

LEFT_SIDE, RIGHT_SIDE = 0, 1  # the first byte of a provisional input
NOT_ONE_VALUE = frozenset((NoneType, GeneratorType, tuple))  # a tuple may be meant for a side output
PACKS, PACK_TIMERS = "held-values", "held:"  # a state and the prefix of its timers (docs/internals/protocol.md, 16.11)
_STORED = struct.Struct(">BQ")


@dataclasses.dataclass(frozen=True)
class Join:
    """The program's settings for a join."""

    function: Callable[[Any, Any], Any]  # called with one value from each stream
    left: bool  # a left value without a partner is joined with None
    types: tuple[Any, Any]  # the types of the values, as for a state
    late: OutputTag | None = None
    table_key: Callable[[Any], Any] | None = None  # of a table with key_by
    from_files: bool = False  # the table is read from files

    def row(self, update: Any) -> Any:
        """Returns the row that a value of a table has, or None for a deletion."""
        row = row_in(update, self.table_key, self.types[1])
        if self.types[1] is None and (hasattr(row, "_fields") or hasattr(row, "__dataclass_fields__")):
            kind = type(row).__name__
            raise StateError(f"a {kind} can be stored only with a known type: write join_table(..., row_type={kind})")
        return row

    def results(self, left: Any, right: Any) -> Iterable[Any]:
        """Returns the function's results: one value, or all that it yields."""
        result = self.function(left, right)
        return result if isinstance(result, GeneratorType) else () if result is None else (result,)


def pair_unit(operator: Any, left: Any, right: Any, time: int) -> Unit:
    """Describes a pair on which user code has failed."""
    return Unit("pair", operator.uid, operator.current_key(), f"the pair of {moment(time)}", {"left": left, "right": right}, time)


def stored_at(side: int, number: int) -> bytes:
    """Encodes the data of a provisional input: the side that stores the value, and the value's number there."""
    return _STORED.pack(side, number)


def place_of(kept: Input) -> tuple[int, int]:
    """The inverse of `stored_at`."""
    return _STORED.unpack(kept.data)


class Joining(Builtin):
    """The common base of joins without windows."""

    def __init__(self, join: Join) -> None:
        self._join, self.late_tag, self.__name__ = join, join.late, default_name(join.function) or "join"

    def open(self, runtime_context: RuntimeContext) -> None:
        super().open(runtime_context)
        self._open_states(runtime_context)
        self._inputs, self._results = Inputs(self._operator), Results(self._operator)

    def _open_states(self, runtime_context: RuntimeContext) -> None:
        raise NotImplementedError

    def _declare_packs(self) -> None:
        """Declares the state in which the Go engine packs values, so that this join can take over from that engine."""
        self._operator.states.append(
            job.StateDescriptor(name=PACKS, kind=job.STATE_KIND_MAP, type="bytes", map_key_type="string", only_if_restored=True)
        )

    def check_restored(self) -> None:
        operator, task = self._operator, self._task
        if (operator.uid, PACKS) not in task.state_ids:
            return
        if any(name.startswith(PACK_TIMERS) for _, name, _ in task.time.stored_timers(operator, DATA_TIME)):
            raise Failure(
                f'the checkpoint has values of the join "{operator.uid}" in a form that Python does not read. Start the previous '
                "version again and replace it while it runs, or start from a savepoint",
                errors.ERROR_REASON_STATE_INCOMPATIBLE, pb.FAILURE_CLASS_USER,
            )

    def _hold_all(self, side: Values, values: list[Any]) -> list[Any] | None:
        """Returns values in the form in which a side holds them, or None if storing one of the values could fail."""
        return side.hold_all(values) if self._task.copy.divides else None

    def _turn_to(self, entry: Entry) -> None:
        """Makes a key current while a batch is combined. The entry belongs to the operator's first state."""
        operator = self._operator
        operator.key = entry.key
        for table in operator.tables:
            table.current = table.entries[entry.key]

    def _outlet(self) -> Outlet | None:
        """Returns the edge or sink that can take the results of the current batch together, if there is one."""
        outlet = self._task.outlets.get(self._out)
        return outlet if outlet is not None and not self._task.origins.has_labels and outlet.room() > 0 else None

    def _emit_many(self, outlet: Outlet, results: Iterator[Any], records: Sequence[int], came: Came, inbox: Any) -> int:
        """Emits the leading results, of which there is one or None for each record. Returns the number of those records."""
        task, encoded = self._task, Encoded()
        try:
            encoded.fill(results, outlet, inbox)
            self._counts[self._emitted] += len(encoded.cells)
            if encoded.cells:
                outlet.put_all(encoded.cells, encoded.keys, encoded.select(records), Came._make(map(encoded.select, came)))
            done = encoded.count()
            if encoded.left_over is None:
                return done
            task.hand, task.several = (records, (), done + 1), came.splits[done] == NOWHERE
            self._put_result(encoded.left_over, came.times[done])
            return done + 1
        except USER_CODE as error:
            blame(error, self._operator.uid)
            if task.failing is None:
                task.failing = records[encoded.count()]
            raise
        finally:
            task.several = False

    def _joined(self, left: Any, right: Any, time: int) -> None:
        """Joins one pair, as a unit. The function gets copies if the unit may be tried again or become a dead letter."""
        pair = self._pair if self._task.tolerance is None else self._pair_of_copies
        self._run(self._operator, self._describe, pair, left, right, time)

    def _joined_with(self, label: Label, left: Any, right: Any, time: int) -> None:
        """Like `_joined`, with a label that replaces the label of the current record."""
        task = self._task
        before, task.label = task.label, label
        try:
            self._joined(left, right, time)
        finally:
            task.label = before

    def _joined_all(self, lefts: Iterable[Any], rights: Iterable[Any], time: int) -> None:
        """Joins pairs of one time that share no value and whose results are final, each as a unit."""
        task = self._task
        before = task.label, task.at
        task.label, task.at = PLAIN, time
        try:
            if task.tolerance is None:
                return self._joined_without_undo(lefts, rights, time)
            for left, right in zip(lefts, rights):
                self._run(self._operator, self._describe, self._pair_of_copies, left, right, time)
        finally:
            task.label, task.at = before

    def _joined_without_undo(self, lefts: Iterable[Any], rights: Iterable[Any], time: int) -> None:
        """Joins pairs in a program that any failure ends, where a pair needs to be a unit only once it has failed."""
        function, counts, emitted, own, out = self._join.function, self._counts, self._emitted, self._own, self._out
        for left, right in zip(lefts, rights):
            try:
                result = function(left, right)
                if type(result) in NOT_ONE_VALUE:
                    self._put_result(result, time)
                else:
                    counts[emitted] += 1
                    out(result if own is same else own(result))
            except USER_CODE as error:
                self._task.units.fail(error, self._operator, self._describe(left, right, time))

    def _pair(self, left: Any, right: Any, time: int) -> None:
        self._put_result(self._join.function(left, right), time)

    def _put_result(self, result: Any, time: int) -> None:
        if result is not None:
            self._put_out(result if type(result) is GeneratorType else (result,), time)

    def _pair_of_copies(self, left: Any, right: Any, time: int) -> None:
        self._pair(self._fresh(left), self._fresh(right), time)

    def _describe(self, left: Any, right: Any, time: int) -> Unit:
        return pair_unit(self._operator, left, right, time)

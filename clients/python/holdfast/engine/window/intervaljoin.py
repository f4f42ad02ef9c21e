"""The operator for interval joins."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast.engine.provisional.inputs import FINAL, Admission, Input
from holdfast.engine.provisional.results import CERTAIN, DERIVED, DUE, Result
from holdfast.engine.provisional.timer import FOR_INPUTS, REVISION_TIMER, Timer, revision_timer, wake
from holdfast.engine.records.stamps import Label, Place
from holdfast.functions import RuntimeContext
from holdfast.timers import BEGIN_OF_TIME, DATA_TIME, Domain

from .intervalside import Bounds, Side
from .join import LEFT_SIDE, RIGHT_SIDE, Join, JoinOperator, place_of, stored_at
from .values import SIDES, Values, wrapped_sides

UNMATCHED = "unmatched", "unmatched-right"  # the names of states


class IntervalJoin(JoinOperator):
    """Joins values of a key whose timestamps are within an interval of each other. Both inputs follow the same rules. A value of
    an outer side that has no partner is emitted when the watermark ends its wait, and is withdrawn if a partner arrives after
    all.

    A provisional value is stored together with the other values. If the value is withdrawn, it is removed, and the pairs that
    contain it are withdrawn too."""

    def __init__(self, join: Join, lower: int, upper: int) -> None:
        super().__init__(join)
        self._bounds = Bounds(lower, upper, join.left), Bounds(-upper, -lower, join.right)

    def definition(self) -> job.OperatorDefinition:
        left, right = self._bounds
        return job.OperatorDefinition(
            kind=job.OPERATOR_KIND_INTERVAL_JOIN, lower_ms=left.lower, upper_ms=left.upper, left_outer=left.outer,
            right_outer=right.outer, late_output=self._join.late is not None, wrapped_states=wrapped_sides(self._join.types),
        )

    def _open_states(self, runtime_context: RuntimeContext) -> None:
        declare, types = runtime_context.get_map_state, self._join.types
        self._by_index = [Side(i, self._bounds[i], Values(declare, types[i], SIDES[i])) for i in (LEFT_SIDE, RIGHT_SIDE)]
        for side in self._by_index:
            if side.outer:
                side.unmatched = Values(declare, bool, UNMATCHED[side.index])
        self._declare_packs()

    def open(self, runtime_context: RuntimeContext) -> None:
        super().open(runtime_context)
        self._strict = self._operator.running and self._task.strict
        for side, other in zip(self._by_index, reversed(self._by_index)):
            side.connect(other, self._strict, self._inputs.expected)

    def process_element1(self, value: Any) -> None:
        self._add(self._by_index[LEFT_SIDE], value)

    def process_element2(self, value: Any) -> None:
        self._add(self._by_index[RIGHT_SIDE], value)

    def _add(self, side: Side, value: Any) -> None:
        null_key = self._operator.keys.has_null and self._operator.has_null_key()
        if null_key and not side.outer:
            return
        clock, time, label = self._time, self._task.timestamp() or 0, self._label(side.index + 1)
        admitted = FINAL if label is None else self._inputs.admit(label, time)
        if admitted.outdated:
            return
        end = side.end_of(time)
        if admitted.late or (time < clock.data_time if self._strict else end <= clock.data_time):
            return self._late.add(value, time, "its interval has ended")
        if admitted.replaced:
            self._remove_withdrawn(admitted.replaced)
        partners = () if null_key else side.other.values.items(time + side.lower, time + side.upper + 1)
        replaced: Sequence[tuple[int, int]] = ()  # the partners whose unmatched results are withdrawn
        if partners and side.other.outer:
            replaced = [(at, partner) for at, partner, _ in partners if self._clear_unmatched(side.other, at, partner)]
        unmatched, number = side.outer and not partners, 0
        if self._strict or admitted.provisional or time + side.wait > clock.data_time:  # more partners may arrive
            number = self._store(side, time, value, admitted, unmatched)
        elif unmatched:
            self._report_alone(side, value, Result(side.place_of(time, self._task.copy.arrival()), time, CERTAIN))
        elif replaced:  # its pairs get stamps, whose origins must differ from others of that time
            number = self._task.copy.arrival()
        if partners:
            self._report_pairs(side, (time, number, value), label, partners, replaced)
        if self._results.withdrawals:
            self._results.end()

    def _store(self, side: Side, time: int, value: Any, admitted: Admission, unmatched: bool) -> int:
        """Stores a value, and returns its number."""
        number = side.values.append(time, value)
        if admitted.provisional:
            self._inputs.keep(admitted, stored_at(side.index, number))
        if unmatched:  # that timer sets the one for the expiry
            self._mark_unmatched(side, time, number, promptly=admitted.provisional is not None)
        else:
            self._set_timer(side.expiry_of(time))
        return number

    def _set_timer(self, due: int) -> None:
        """Sets an event timer, or a data-time timer if the watermark has passed its time ahead of the data."""
        clock = self._time
        wake(clock, due, due - 1 if self._strict and clock.data_time >= clock.reached else clock.reached)

    def _report_pairs(
        self, side: Side, current: tuple[int, int, Any], label: Label | None, partners: Sequence[tuple[int, int, Any]],
        replaced: Sequence[tuple[int, int]],
    ) -> None:
        time, number, value = current
        labeled = label is not None or replaced or self._inputs.exist and self._results.can_withdraw
        for at, partner_number, partner in partners:
            mine = self._fresh(value) if len(partners) > 1 else value  # the partners are copies already
            left, right = (mine, partner) if side.index == LEFT_SIDE else (partner, mine)
            if labeled:
                place, revision = side.place_of(time, number, at, partner_number), label is not None and label.revision
                self._report(self._result_of(place, revision, (at, partner_number) in replaced), left, right)
            else:
                self._join_pair(left, right, (time if time > at else at, None))

    def _result_of(self, pair: Place, revision: bool, replaces: bool) -> Result:
        """Describes a pair. One that replaces a withdrawn result is DERIVED too, so that a sink can put the two in order."""
        time = max(pair[0], pair[2])
        if not self._results.can_withdraw or replaces or time > self._time.data_time and self._inputs.first_time() is not None:
            return Result(pair, time, DERIVED, revision)
        return Result(pair, time, CERTAIN)

    def _has_partner(self, side: Side, time: int) -> bool:
        return not self._operator.has_null_key() and side.other.values.has(time + side.lower, time + side.upper + 1)

    def _mark_unmatched(self, side: Side, time: int, number: int, promptly: bool) -> None:
        """Records that a value has no partner. If the watermark has already ended its wait and `promptly` is set, the value is
        emitted at the end of the batch. Without `promptly`, the partner is probably in the same backlog, so the value waits as if
        its time were the current watermark."""
        reached = self._time.reached
        side.unmatched.add(time, number, True)
        self._set_timer(time + side.wait)
        if time + side.wait > reached:
            return
        if promptly:
            revision_timer().set(self._operator)
        elif not self._strict:
            wake(self._time, reached + max(side.upper, 1), reached)

    def _clear_unmatched(self, side: Side, time: int, number: int) -> bool:
        """Removes a value's status as unmatched, and reports whether an emitted result had to be withdrawn."""
        fired = self._results.can_withdraw and time + side.wait <= self._time.reached
        if not fired or side.end_of(time) <= self._time.passed or side.unmatched.contains(time, number):
            side.unmatched.remove_one(time, number)
            return False
        if self._has_partner(side, time):
            return False
        self._results.withdraw(side.place_of(time, number), side.end_of(time))
        return True

    def _remove_withdrawn(self, inputs: Sequence[Input]) -> None:
        """Removes withdrawn values, and withdraws the results derived from those values."""
        for kept in inputs:
            index, number = place_of(kept)
            side, time = self._by_index[index], kept.time
            if side.outer:
                self._clear_unmatched(side, time, number)
            side.values.remove_one(time, number)
            if self._operator.has_null_key():
                continue
            for at, partner in side.other.values.places(time + side.lower, time + side.upper + 1):
                self._results.withdraw(side.place_of(time, number, at, partner), max(time, at))
                if side.other.outer and not self._has_partner(side.other, at):
                    self._mark_unmatched(side.other, at, partner, promptly=True)

    def _handle_timer(self, timer: Timer) -> None:
        """Emits the unmatched values whose wait has ended, discards expired values, and sets the timers for the earliest
        remaining values. Because each timer sets the next one, all values are discarded even if a new program version changes the
        bounds."""
        if self._inputs.exist:
            self._remove_withdrawn(self._inputs.take_withdrawn(timer))
            self._inputs.take_final(timer.time)
        if timer.kind in FOR_INPUTS:
            return
        reached = self._time.reached if timer.domain is DATA_TIME else timer.time
        for side in self._by_index:
            if side.outer:
                self._report_unmatched(side, reached if timer.kind is REVISION_TIMER else timer.time, timer.domain)
                if (first := side.unmatched.first_time()) is not None:
                    wake(self._time, first + side.wait, reached)
            side.values.remove(BEGIN_OF_TIME, min(timer.time, self._time.data_time) - side.keep + 1)
            if (first := side.values.first_time()) is not None:
                wake(self._time, side.expiry_of(first), reached)

    def _report_unmatched(self, side: Side, through: int, domain: Domain) -> None:
        for time, number in side.unmatched.places(BEGIN_OF_TIME, through - side.wait + 1):
            side.unmatched.remove_one(time, number)
            at = side.end_of(time)
            if domain is not DATA_TIME and at <= self._time.passed:
                at = max(at, through)  # with a shorter interval, the value's own time would be late downstream
            self._report_alone(side, side.values.get(time, number), Result(side.place_of(time, number), at, DUE))

    def _report_alone(self, side: Side, value: Any, result: Result) -> None:
        left, right = (value, None) if side.index == LEFT_SIDE else (None, value)
        self._report(result, left, right)

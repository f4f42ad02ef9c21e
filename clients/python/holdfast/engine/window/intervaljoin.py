"""The operator for interval joins."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast.engine.provisional.inputs import FINAL, Input
from holdfast.engine.provisional.results import CERTAIN, DERIVED, DUE, Result
from holdfast.engine.provisional.timer import FOR_INPUTS, REVISION_TIMER, Timer, revision_timer, wake
from holdfast.engine.records.stamps import PLAIN, Place
from holdfast.functions import RuntimeContext
from holdfast.timers import BEGIN_OF_TIME, DATA_TIME, Domain

from .join import LEFT_SIDE, RIGHT_SIDE, Join, JoinOperator, place_of, stored_at
from .values import SIDES, Values, wrapped_sides

STEPS = 8  # expired values are discarded this many times per interval length


class IntervalJoin(JoinOperator):
    """Joins values of a key whose timestamps are within an interval of each other. Each value is stored until data time shows
    that no partner can arrive. A left value without a partner is emitted when the watermark passes the end of the value's
    interval, and is withdrawn if a partner arrives after all.

    A provisional value is stored together with the other values. If the value is withdrawn, it is removed, and the pairs that
    contain it are withdrawn too."""

    def __init__(self, join: Join, lower: int, upper: int) -> None:
        super().__init__(join)
        self._bounds = (lower, upper), (-upper, -lower)  # for each side, the range of its partners' times

    def definition(self) -> job.OperatorDefinition:
        (lower, upper), join = self._bounds[0], self._join
        return job.OperatorDefinition(
            kind=job.OPERATOR_KIND_INTERVAL_JOIN, lower_ms=lower, upper_ms=upper, left_outer=join.left,
            late_output=join.late is not None, wrapped_states=wrapped_sides(join.types),
        )

    def _open_states(self, runtime_context: RuntimeContext) -> None:
        declare, (lower, upper) = runtime_context.get_map_state, self._bounds[0]
        self._stored = [Values(declare, type_, name) for type_, name in zip(self._join.types, SIDES)]
        self._unmatched = Values(declare, bool, "unmatched") if self._join.left else None  # the left values without a partner
        self._declare_packs()
        self._strict = self._operator.running and self._task.strict
        self._step = 1 if self._join.left or self._strict else max((upper - lower) // STEPS, 1)

    def open(self, runtime_context: RuntimeContext) -> None:
        super().open(runtime_context)
        until_final = self._strict or self._inputs.expected
        # how long after its time a value expires
        self._spans = [max(upper, 0) if until_final else upper for _, upper in self._bounds]
        self._retention = self._spans[:]  # how long they are kept
        if self._inputs.expected and self._join.left:  # a left value may have to find out whether it has another partner
            self._retention[1] += self._spans[0]

    def process_element1(self, value: Any) -> None:
        self._add(0, value)

    def process_element2(self, value: Any) -> None:
        if self._operator.keys.has_null and self._operator.current_key() is None:  # it matches nothing
            return
        self._add(1, value)

    def _add(self, side: int, value: Any) -> None:
        clock, (lower, upper), results = self._time, self._bounds[side], self._results
        time, reached, label = self._task.timestamp() or 0, clock.reached, self._label(side + 1)
        admitted = FINAL if label is None else self._inputs.admit(label, time)
        if admitted.outdated:
            return
        if (time < clock.data_time if self._strict else max(time, time + upper) <= clock.data_time) or admitted.late:
            return self._late.add(value, time, "its interval has ended")
        if admitted.replaced:
            self._remove_withdrawn(admitted.replaced)
        others = self._stored[1 - side].items(time + lower, time + upper + 1)
        unmatched, number = self._unmatched is not None and side == 0 and not others, 0
        replacing: Sequence[tuple[int, int]] = ()  # the left values whose unmatched results are withdrawn
        if side and others and self._unmatched is not None:
            replacing = [(at, left) for at, left, _ in others if self._mark_matched(at, left)]
        if self._strict or time + self._spans[side] > clock.data_time or admitted.provisional:  # others may come
            number, due = self._stored[side].append(time, value), self._expiry(side, time)
            wake(self._time, due, due - 1 if self._strict and clock.data_time >= reached else reached)
            if admitted.provisional:
                self._inputs.keep(admitted, stored_at(side, number))
            if unmatched and due > reached:  # its timer is set
                self._unmatched.add(time, number, True)  # type: ignore[union-attr]
            elif unmatched:
                self._mark_unmatched(time, number, promptly=admitted.provisional is not None)
        elif unmatched:
            self._join_pair(value, None, (time, PLAIN))
        elif replacing:  # its pairs get stamps, whose origins must differ from others of that time
            number = self._task.copy.arrival()
        if self._unmatched is not None and max(time, time + upper) <= reached and not self._strict:
            self._edition.notice_behind_watermark(self._operator, time, "left values that were emitted without a partner")
        labeled = label is not None or replacing or self._inputs.exist and results.can_withdraw
        for at, other_number, other in others:
            mine = self._fresh(value) if len(others) > 1 else value  # the others are copies already
            left, right = (mine, other) if side == 0 else (other, mine)
            if not labeled:
                self._join_pair(left, right, (time if time > at else at, None))
                continue
            place = (time, number, at, other_number) if side == 0 else (at, other_number, time, number)
            result = self._result_of(place, label is not None and label.revision, (at, other_number) in replacing)
            self._report(result, left, right)
        if results.withdrawals:
            results.end()

    def _result_of(self, pair: Place, revision: bool, replaces: bool) -> Result:
        """Describes a pair. One that replaces a withdrawn result is DERIVED too, so that a sink can put the two in order."""
        time = max(pair[0], pair[2])
        if not self._results.can_withdraw or replaces or time > self._time.data_time and self._inputs.first_time() is not None:
            return Result(pair, time, DERIVED, revision)
        return Result(pair, time, CERTAIN)

    def _mark_unmatched(self, time: int, number: int, promptly: bool) -> None:
        """Notes that a left value has no partner. If the watermark has already passed the value and `promptly` is set, the value
        is emitted at the end of the batch. Without `promptly`, the partner is probably in the same backlog, so the value waits as
        if its time were the current watermark."""
        reached = self._time.reached
        self._unmatched.add(time, number, True)  # type: ignore[union-attr]
        if time + self._spans[0] > reached:
            wake(self._time, time + self._spans[0], reached)
        elif promptly:
            revision_timer().set(self._operator)
        elif not self._strict:
            wake(self._time, reached + max(self._bounds[0][1], 1), reached)

    def _mark_matched(self, time: int, number: int) -> bool:
        """Removes a left value's status as unmatched, and reports whether an emitted result had to be withdrawn."""
        unmatched = self._unmatched
        assert unmatched is not None
        fired = self._results.can_withdraw and time + self._spans[0] <= self._time.reached
        if not fired or (at := self._unmatched_at(time)) <= self._time.passed or unmatched.contains(time, number):
            unmatched.remove_one(time, number)
            return False
        lower, upper = self._bounds[0]
        if self._stored[1].has(time + lower, time + upper + 1):
            return False
        self._results.withdraw((time, number, 0, -1), at)
        return True

    def _unmatched_at(self, time: int) -> int:
        """Returns the timestamp of the result for a left value without a partner."""
        return time + max(self._bounds[0][1], 0)

    def _remove_withdrawn(self, inputs: Sequence[Input]) -> None:
        """Removes withdrawn values, and withdraws the results derived from those values."""
        for kept in inputs:
            (side, number), time = place_of(kept), kept.time
            lower, upper = self._bounds[side]
            if side == LEFT_SIDE and self._unmatched is not None:
                self._mark_matched(time, number)
            self._stored[side].remove_one(time, number)
            for at, other in self._stored[1 - side].places(time + lower, time + upper + 1):
                pair = (time, number, at, other) if side == LEFT_SIDE else (at, other, time, number)
                self._results.withdraw(pair, max(time, at))
                if side == RIGHT_SIDE and self._unmatched is not None and not self._stored[1].has(at - upper, at - lower + 1):
                    self._mark_unmatched(at, other, promptly=True)

    def _expiry(self, side: int, time: int) -> int:
        """Returns the time at which a value is discarded. The time is rounded to a multiple of the step, so that values can share
        timers.
        """
        return -(-(time + self._retention[side]) // self._step) * self._step

    def _handle_timer(self, timer: Timer) -> None:
        """Emits the left values whose wait has ended, discards expired values, and sets the timers for the earliest remaining
        values. Because each timer sets the next one, all values are discarded even if a new program version changes the
        bounds."""
        if self._inputs.exist:
            self._remove_withdrawn(self._inputs.take_withdrawn(timer))
            self._inputs.take_final(timer.time)
        if timer.kind in FOR_INPUTS:
            return
        reached = self._time.reached if timer.domain is DATA_TIME else timer.time
        if self._unmatched is not None:
            self._report_unmatched(self._unmatched, reached if timer.kind is REVISION_TIMER else timer.time, timer.domain)
            if (first := self._unmatched.first_time()) is not None:
                wake(self._time, self._expiry(0, first), reached)
        for side, kept in enumerate(self._stored):
            kept.remove(BEGIN_OF_TIME, min(timer.time, self._time.data_time) - self._retention[side] + 1)
            if (first := kept.first_time()) is not None:
                wake(self._time, self._expiry(side, first), reached)

    def _report_unmatched(self, unmatched: Values, through: int, domain: Domain) -> None:
        for time, number in unmatched.places(BEGIN_OF_TIME, through - self._spans[0] + 1):
            unmatched.remove_one(time, number)
            at, value = self._unmatched_at(time), self._stored[0].get(time, number)
            if domain is not DATA_TIME and at <= self._time.passed:
                at = max(at, through)  # with a shorter interval, the value's own time would be late downstream
            if self._results.can_withdraw:
                self._report(Result((time, number, 0, -1), at, DUE), value, None)
            else:
                self._join_pair(value, None, (at, PLAIN))

"""The common base of windows and joins. The client implements them as functions with state and timers, just like user functions.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast._proto.probe_pb2 import SAMPLE_KIND_LATE
from holdfast.engine.probe.totals import moment
from holdfast.engine.records.stamps import Label
from holdfast.engine.statecodec.codec import same
from holdfast.engine.statecodec.copies import UNCHANGING, copied
from holdfast.functions import Function, OutputTag, RuntimeContext
from holdfast.timers import DATA_TIME, END_OF_TIME, EVENT_TIME, TimeDomain

Each = Callable[[Any], Any]
UPGRADE = "Results are withdrawn once all nodes have release 0.3.0"


class Builtin(Function):
    """A window or a join. The methods of this class emit results directly. Each result is a unit that can fail separately. A
    failure never undoes the bookkeeping around the units."""

    time_domains: tuple[TimeDomain, ...] = (TimeDomain.EVENT_TIME,)
    waits_for_tables = False  # none of its timers fires while tables are being read
    ends_with_watermark = False  # its data time ends when the watermark does
    late_tag: OutputTag | None = None

    def definition(self) -> job.OperatorDefinition | None:
        """Returns the definition that gives the operator's state its meaning. A new version of the program must have the same
        definition.
        """
        raise NotImplementedError

    def check_restored(self) -> None:
        """Raises an error if the operator cannot continue from the state that the attempt starts with."""

    def on_timer(self, timestamp: int, domain: Any, name: str) -> None:
        """Handles a timer of the current key. The domain is a TimeDomain or DATA_TIME."""

    def quick(self, take: Each, argument: int = 0) -> Each:
        """Returns the fastest function for handling each value of an input. `take` works for any value."""
        return take

    def bypass(self, take: Each) -> Each:
        """Like `quick`, for a value from an earlier stage of the chain. `take` looks up the value's key, and then handles it."""
        return take

    def reads_values(self) -> bool:
        """Reports whether the operator needs the values themselves, and not only their keys and times."""
        return True

    def combiner(self, argument: int = 0) -> Callable[..., bool] | None:
        """Returns a function that handles many values at once (see `stages.Combine`), or None if values must be handled one by
        one.
        """
        return None

    def runner(self, argument: int = 0) -> Callable[..., int] | None:
        """Returns a function that emits the results of many values in one loop (see `stages.RunMany`), or None."""
        return None

    def sweeper(self) -> Callable[..., Any] | None:
        """Returns a function that handles many timers at once (see `timekeeper.Sweep`), or None if timers must be handled one by
        one.
        """
        return None

    def series(self) -> Callable[..., int] | None:
        """Returns a function that handles consecutive timers with different times (see `timekeeper.Series`), or None."""
        return None

    def open(self, runtime_context: RuntimeContext) -> None:
        operator: Any = runtime_context._operator
        self._operator, self._task, self._time = operator, operator.task, operator.time

    def connect(self, out: Each, sides: dict[str, Each], own: Each) -> None:
        """Connects the outputs. `own` copies a result for the next function."""
        task, self._tally = self._task, self._task.totals.of(self._operator.uid)
        self._out, self._sides, self._own = out, sides, own
        self._counts, self._emitted, self._run = task.totals.counts, self._tally.output(), task.units.run
        self._fresh: Each = same if task.reuses_objects else copied  # copies a value that a function gets more than once
        task.samples.tap(self._emitted).intercept(out, lambda to: setattr(self, "_out", to))

    def _label(self, argument: int = 0) -> Label | None:
        """Returns the label of the current value. The label has no stamp if an upstream operator cannot withdraw values."""
        task = self._task
        if task.label is None and not task.origins.has_labels:
            return None
        label: Label | None = task.current_label()
        return label if label is None or argument in self._operator.flow.provisional else label.unstamped()

    def _put_out(self, results: Iterable[Any], at: int) -> None:
        """Emits the results of a user function with the given timestamp."""
        task = self._task
        before, task.at = task.at, at
        try:
            for result in results:
                if type(result) is tuple and len(result) == 2 and type(result[0]) is OutputTag:
                    self._sides.get(result[0].tag_id, same)(self._own(result[1]))
                else:
                    self._counts[self._emitted] += 1
                    self._out(result if type(result) in UNCHANGING else self._own(result))
        finally:
            task.at = before

    def _wake(self, at: int, reached: int) -> None:
        """Sets a timer for the time `at`. The timer uses event time if `at` is later than the watermark `reached`, and data time
        otherwise.
        """
        if at <= END_OF_TIME or reached < END_OF_TIME:
            self._time.set_timer(EVENT_TIME if at > reached else DATA_TIME, at if at < END_OF_TIME else END_OF_TIME, "")

    def _late(self, value: Any, time: int, why: str) -> None:
        """Counts a late value, and emits it to the side output if the program reads that output."""
        side = self.late_tag and self._sides.get(self.late_tag.tag_id)
        self._counts[self._tally.late_emitted if side else self._tally.late] += 1
        if self._task.samples.admits(SAMPLE_KIND_LATE, self._tally.uid):
            self._sample_late(value, time)
        if "late" not in self._tally.notices:
            where = f"goes to the side output {self.late_tag.tag_id!r}" if side and self.late_tag else "is left out"
            if time <= self._task.ended_through.get(self._tally.uid, time - 1):
                why = "an earlier run has discarded that time. To include it, read all input again with `holdfast run --fresh`"
            if self._task.revised():
                why = "it revises a result that cannot be withdrawn. Put final() after the window or join that emitted it"
            self._tally.notice("late", (
                f"a record of {moment(time)} with the key {self._operator.current_key()!r:.60} is late at the watermark "
                f"{moment(self._time.reached)}, and {where}, as others will be: {why}"
            ))
        if side:
            side(value)

    def _sample_late(self, value: Any, time: int) -> None:
        task, place = self._task, None
        if (index := task.in_hand()) is not None:
            place = task.origins.place(index)
            if value is None and not task.heads:  # a window that only counts may not get its values
                value = task.batch[index].value()
        detail = f"{place or 'a record'}: the watermark was {moment(self._time.reached)}"
        task.samples.add(SAMPLE_KIND_LATE, self._tally.uid, self._operator.current_key(), value, time, detail)

    def _note_behind(self, time: int, what: str) -> None:
        """Warns about the first value that is accepted although the watermark has passed its timestamp, in a job without
        withdrawals.
        """
        if not self._task.withdraws and "behind-watermark" not in self._tally.notices:
            self._tally.notice("behind-watermark", (
                f"a record of {moment(time)} came after the clock had moved the watermark to {moment(self._time.reached)}. It is "
                f"joined, but {what} are not withdrawn. {UPGRADE}"
            ))

"""What a chain knows of windows, joins and holds. They are functions with state and timers, like those of a program."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any, cast

from holdfast._proto import job_pb2 as job
from holdfast.engine.statecodec.copies import UNCHANGING, copied
from holdfast.engine.statecodec.typewalk import same
from holdfast.functions import Function, OutputTag, RuntimeContext
from holdfast.timers import Domain, TimeDomain

if TYPE_CHECKING:
    from .operators import Operator
    from .operatortime import OperatorTime
    from .task import Task

Each = Callable[[Any], Any]
OnTimer = Callable[[int, Domain, str], None]
"""Handles a timer of the current key, given its time, its domain and its stored name."""


class Builtin(Function):
    """A window or a join. The methods of this class emit results directly. Each result is a unit that can fail separately. A
    failure never undoes the bookkeeping around the units."""

    time_domains: tuple[TimeDomain, ...] = (TimeDomain.EVENT_TIME,)
    waits_for_tables = False  # none of its timers fires while tables are being read
    ends_with_watermark = False  # its data time ends when the watermark does
    data_time_lag = 0  # how far its data time trails the subtask's, in ms

    def definition(self) -> job.OperatorDefinition | None:
        """Returns the definition that gives the operator's state its meaning. A new version of the program must have the same
        definition.
        """
        raise NotImplementedError

    def check_restored(self) -> None:
        """Raises an error if the operator cannot continue from the state that the attempt starts with."""

    def on_timer(self, timestamp: int, domain: Domain, name: str) -> None:
        """Handles a timer of the current key."""

    def open(self, runtime_context: RuntimeContext) -> None:
        self._operator: Operator = cast("Operator", runtime_context._operator)
        self._task: Task = self._operator.task
        self._time: OperatorTime = self._operator.time

    def connect(self, out: Each, sides: dict[str, Each], own: Each) -> None:
        """Connects the outputs. `own` copies a result for the next function."""
        task, self._tally = self._task, self._task.totals.of(self._operator.uid)
        self._out, self._sides, self._own = out, sides, own
        self._counts, self._emitted, self._run_unit = task.totals.counts, self._tally.output(), task.units.run
        self._fresh: Each = same if task.reuses_objects else copied  # copies a value that a function gets more than once
        task.samples.tap(self._emitted).intercept(out, lambda to: setattr(self, "_out", to))

    def _emit_values(self, values: Iterable[Any]) -> None:
        """Passes on what the program's function has made of a result, in the current envelope."""
        for value in values:
            if type(value) is tuple and len(value) == 2 and type(value[0]) is OutputTag:
                self._sides.get(value[0].tag_id, same)(self._own(value[1]))
            else:
                self._counts[self._emitted] += 1
                self._out(value if type(value) in UNCHANGING else self._own(value))

"""What all windows share: their state, and how a result reaches the function of the program."""

from __future__ import annotations

from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast.aggregates import ToList
from holdfast.engine.aggregate.accumulators import Accumulators
from holdfast.engine.probe.totals import moment
from holdfast.engine.provisional.lifetime import MOST_CLOSED
from holdfast.engine.provisional.operator import TimedOperator
from holdfast.engine.records.failures import Unit
from holdfast.errors import USER_CODE
from holdfast.functions import RuntimeContext, default_name, instance
from holdfast.timers import BOTH, EVENT_TIME, PROCESSING_TIME, TimeDomain
from holdfast.timewindows import TimeWindow
from holdfast.windowfunctions import emitter, in_zone

from .contents import Contents
from .join import Join, pair_unit
from .parts import BLOCK, OpenWindows, PartFormat, Parts, WindowState, former_windows
from .plan import Plan
from .values import wrapped_sides

SMALL = (int, float)  # accumulators that never grow
NUMBER_BYTES = 24  # the maximum size of a number in JSON


def _size(accumulator: Any) -> int:
    return len(accumulator) if type(accumulator) in (bytes, str) else NUMBER_BYTES


class WindowOperator(TimedOperator):
    """The base of window operators. The state of a key consists of parts, which are slices, sessions or blocks. Windows that end
    at a time extend `kind.TimeKind`."""

    _fields: int  # the layout of its parts: SLICE, SESSION or BLOCK

    def __init__(self, plan: Plan) -> None:
        self._plan = plan
        self._windows = plan.windows
        self._in_event_time = plan.windows.event_time
        self._accumulators = Accumulators(plan.aggregates, plan.type, plan.names)
        self._format = PartFormat(self._fields, self._accumulators.codec)
        self.late_tag = plan.late
        self.__name__ = plan.function and default_name(plan.function) or "window"
        self.time_domains = BOTH if plan.early else (EVENT_TIME if self._in_event_time else PROCESSING_TIME,)

    def definition(self) -> job.OperatorDefinition:
        plan = self._plan
        found = job.OperatorDefinition(
            kind=job.OPERATOR_KIND_WINDOW if plan.join is None else job.OPERATOR_KIND_WINDOW_JOIN,
            windows=plan.windows.definition(), allowed_lateness_ms=plan.lateness, late_output=plan.late is not None,
            early_results_ms=plan.early,
        )
        if plan.join is not None:
            found.left_outer, found.right_outer = plan.join.left, plan.join.right
            found.wrapped_states.extend(wrapped_sides(plan.join.types))
        else:
            found.aggregates.extend(self._accumulators.definitions())
            lists = [aggregate for aggregate in plan.aggregates if isinstance(aggregate, ToList)]
            if lists and lists[0].type is None:
                found.wrapped_states.append("window-values")
        return found

    def open(self, runtime_context: RuntimeContext) -> None:
        super().open(runtime_context)
        operator, plan, name = self._operator, self._plan, self._accumulators.codec.name.replace(":", "-")
        stored = OpenWindows(f"windows-{name}", encode=self._format.encode, decode=self._format.decode)
        self._state: WindowState = operator.keyed_state(stored)
        self._former: WindowState | None = operator.former_state(OpenWindows("windows"))
        self._table = self._state.table
        operator.accumulator_type = self._accumulators.stored_type
        by_arrival = operator.running and self._task.strict and self._fields != BLOCK
        self._contents = Contents(operator, plan, self._accumulators, by_arrival)
        self._inputs = self._contents.inputs
        self._function = instance(plan.function)
        if hasattr(self._function, "open"):
            self._function.open(runtime_context)
        self._call_function = in_zone(emitter(self._function, plan.keyed, self._contents.is_list, self._time), plan.windows)

    def close(self) -> None:
        if hasattr(self._function, "close"):
            self._function.close()

    def __call__(self, *args: Any, **named: Any) -> Any:
        """Calls the decorated function, for unit tests."""
        return self.__wrapped__(*args, **named)  # type: ignore[attr-defined]

    # Values

    def process_element(self, value: Any, argument: int = 0) -> None:
        raise NotImplementedError

    def process_element1(self, value: Any) -> None:
        if not self._operator.keys.has_null or self._has_use_for(left=True):
            self.process_element((0, value), 1)

    def process_element2(self, value: Any) -> None:
        if not self._operator.keys.has_null or self._has_use_for(left=False):
            self.process_element((1, value), 2)

    def _has_use_for(self, left: bool) -> bool:
        """Reports whether a join needs the current value. The null key matches nothing, so only an outer side needs it."""
        join = self._plan.join
        return join is None or (join.left if left else join.right) or not self._operator.has_null_key()

    def _add_late(self, value: Any, time: int) -> None:
        """Counts a value whose windows have all expired."""
        self._late.add(value if self._plan.join is None else value[1], time, "its window is closed")

    def _save(self, held: Parts, grown: Any) -> None:
        """Stores the key's parts, unless they have become too large. `grown` is the accumulator that has grown."""
        self._table.put(self._table.current, held)
        if type(grown) not in SMALL or len(held) > MOST_CLOSED:
            self._check_size(held, grown)

    def _check_size(self, held: Parts, grown: Any) -> None:
        if self._estimate(held, grown) > self._table.most() // 2:
            self._table.check(self._table.current, self._table.most())

    def _estimate(self, held: Parts, sample: Any) -> int:
        """Estimates the size of the parts, assuming that all accumulators are as large as the given one."""
        size = sum(map(_size, sample)) if self._plan.names else _size(sample)
        return len(held) * (self._format.head_bytes + size)

    # Results. Each method gets the accumulators of the window's parts, and the range of positions of the window's values.

    def _compute(self, window: TimeWindow, parts: list[Any], start: int, end: int) -> None:
        if self._contents.keeps_values or self._inputs.exist:
            value = self._contents.result(parts, start, end)
        else:
            value = self._accumulators.whole(parts)
        join = self._plan.join
        if join is None:
            results = (value,) if self._function is None else self._call_function(self._operator.current_key(), window, value)
            self._emit_values(results)
            return
        lefts, rights = value
        for left, right in join.pairs(lefts, rights, self._operator.has_null_key()):
            self._run_unit(self._operator, self._describe_pair, self._pair, join, window, left, right)

    def _pair(self, join: Join, window: TimeWindow, left: Any, right: Any) -> None:
        self._emit_values(join.results(self._fresh(left), self._fresh(right)))

    def _describe_pair(self, join: Join, window: TimeWindow, left: Any, right: Any) -> Unit:
        unit = pair_unit(self._operator, left, right, window.end - 1)
        return unit._replace(content=unit.content | {"window": window._asdict()})

    def _describe(self, window: TimeWindow, parts: list[Any], start: int, end: int) -> Unit:
        content: dict[str, Any] = {"window": window._asdict()}
        try:
            value = self._contents.result(parts, start, end)
            if self._plan.names:
                value = dict(zip(self._plan.names, value))
            content["values" if self._contents.is_list else "result"] = value
        except USER_CODE:
            content["accumulators"] = [self._shown(part) for part in parts]
        what = f"the window from {moment(window.start)} to {moment(window.end)}"
        return Unit("window", self._operator.uid, self._operator.current_key(), what, content, window.end - 1)

    def _shown(self, held: Any) -> Any:
        try:
            return self._accumulators.shown(held)
        except USER_CODE:  # its type has changed
            return repr(held)

    # State of earlier releases

    def _migrate(self) -> bool:
        """Moves the key's data from the former state to the current one, and reports whether there was any."""
        former = self._former
        if former is None or former.table.current.value is None:
            return False
        timer, parts, changed = former_windows(former.table.current.value)
        former.put(None)
        if timer is not None and self.time_domains:
            domain = TimeDomain.EVENT_TIME if self._in_event_time else TimeDomain.PROCESSING_TIME
            self._time.delete_former_timer(domain, timer if self._in_event_time else timer + 1)
        held = Parts()
        held.unreported = frozenset(changed) & frozenset(parts)
        self._add_former_parts(held, parts, timer or 0)
        self._state.put(held)
        return True

    def _add_former_parts(self, held: Parts, parts: dict[int, Any], timer: int) -> None:
        """Adds the parts from the former state, and sets their timers. `timer` is the time of the former state's timer, which had
        not fired yet. Only the kinds of those releases need this method.
        """
        raise NotImplementedError

"""Windows on streams. Names and meanings are those of PyFlink."""

from __future__ import annotations

import dataclasses
import functools
from collections.abc import Callable
from typing import Any, Generic, TypeVar

from ._proto import job_pb2 as job
from .aggregates import Average, Count, Max, Min, Reduced, Selector, Sum, ToList
from .descriptors import check_call
from .engine.chain.nodeoperators import BuiltInCall
from .engine.chain.streamtypes import check_field
from .engine.window.counted import CountedWindows, CountWindows
from .engine.window.operator import WindowOperator
from .engine.window.plan import Plan
from .engine.window.sessionshortcuts import FastSessions
from .engine.window.slicedshortcuts import FastSlicedWindows
from .errors import JobProgramError
from .functions import AggregateFunction, OutputTag, default_name
from .ranking import SortOrder, ranked, sort_field
from .timewindows import Duration, SessionWindows, TimeWindows, milliseconds
from .windowfunctions import ProcessAllWindowFunction, ProcessWindowFunction, check_function

S = TypeVar("S")
"""The result of a function on a stream, which is another stream."""
WindowAssigner = TimeWindows | SessionWindows
KINDS: dict[type, type[WindowOperator]] = {
    TimeWindows: FastSlicedWindows, SessionWindows: FastSessions, CountWindows: CountedWindows,
}
"""The operator for each class of assigner."""


def operator_of(plan: Plan) -> WindowOperator:
    """Validates the settings of windows, and returns their operator."""
    windows = plan.windows
    if type(windows) not in KINDS:
        raise JobProgramError(f"expected windows such as TumblingEventTimeWindows.of(timedelta(minutes=1)), got {windows!r}")
    if not windows.event_time and (plan.lateness or plan.late):
        raise JobProgramError(
            "processing-time and count windows have no late records: remove the allowed lateness and the output for late records"
        )
    if plan.early and type(windows) is CountWindows:
        raise JobProgramError("count windows cannot have early results")
    for aggregate in plan.aggregates:
        if isinstance(aggregate, type) or not all(callable(getattr(aggregate, name, None)) for name in ("add", "get_result")):
            hint = f"{aggregate.__name__}()" if isinstance(aggregate, type) else "Count() or an AggregateFunction"
            raise JobProgramError(f"a window needs an aggregate such as {hint}, not {aggregate!r}")
    if plan.function is not None:
        check_function(plan.function, plan.keyed)
    return KINDS[type(windows)](plan)


class WindowedStream(Generic[S]):
    """A stream whose values are grouped into windows. Each result gets the last millisecond of its window as its timestamp.

    `window_function` is called with each result of an aggregate function. The argument is either a ProcessWindowFunction, or a
    function of the key, the window and the value that returns one value or yields any number. Without `window_function`, the
    results are emitted as they are."""

    def __init__(
        self, process: Callable[[WindowOperator, str], S], windows: Any, keyed: bool, type: Any = None,
        built_in: Callable[[BuiltInCall, str], S] | None = None,
    ) -> None:
        self._process, self._plan, self._type = process, Plan(windows, (), keyed=keyed), type
        self._built_in = built_in

    def _with(self, **changes: Any) -> WindowedStream[S]:
        changed: WindowedStream[S] = WindowedStream(self._process, None, True, self._type, self._built_in)
        changed._plan = dataclasses.replace(self._plan, **changes)
        return changed

    def allowed_lateness(self, lateness: Duration) -> WindowedStream[S]:
        """Keeps windows for the given duration after they have ended. Each late value that arrives meanwhile emits an updated
        result.
        """
        return self._with(lateness=milliseconds("the allowed lateness", lateness, 0))

    def side_output_late_data(self, output_tag: OutputTag) -> WindowedStream[S]:
        """Sends values that are too late for their windows to a side output, instead of dropping them."""
        return self._with(late=output_tag)

    def early_results(self, every: Duration) -> WindowedStream[S]:
        """Also emits the current result of each changed window, at the given interval of processing time."""
        return self._with(early=milliseconds("the time between early results", every))

    def aggregate(
        self, aggregate_function: AggregateFunction, window_function: Any = None, accumulator_type: Any = None, uid: str = ""
    ) -> S:
        """Aggregates the values. `accumulator_type` is the type of the accumulator, as for a state."""
        plan = dataclasses.replace(self._plan, aggregates=(aggregate_function,), type=accumulator_type, function=window_function)
        return self._process(operator_of(plan), uid)

    def reduce(self, reduce_function: Any, window_function: Any = None, type: Any = None, uid: str = "") -> S:
        """Combines the values with a two-argument function. `type` is the type of the values, as for a state; it defaults to the
        type given to `returns`."""
        return self.aggregate(Reduced(reduce_function), window_function, type or self._type, uid)

    def process(
        self, process_window_function: ProcessWindowFunction | ProcessAllWindowFunction, type: Any = None, uid: str = ""
    ) -> S:
        """Calls a function with all values of a window, ordered by time. Until then the cluster stores every value. `type` is the
        type of the values, as for a state; the default is the type given to `returns`."""
        return self.aggregate(ToList(type or self._type), process_window_function, None, uid)

    def apply(self, window_function: Callable[..., Any], type: Any = None, uid: str = "") -> S:
        """Like `process`, for a plain function of the key, the window and the list of its values."""
        return self.aggregate(ToList(type or self._type), window_function, None, uid)

    def count(self, window_function: Any = None, uid: str = "") -> S:
        return self.aggregate(Count(), window_function, None, uid)

    def sum(self, selector: Selector = None, window_function: Any = None, uid: str = "") -> S:
        """Adds up the values, or the parts that the selector returns."""
        return self.aggregate(Sum(selector), window_function, None, uid)

    def min(self, selector: Selector = None, window_function: Any = None, uid: str = "") -> S:
        return self.aggregate(Min(selector), window_function, None, uid)

    def max(self, selector: Selector = None, window_function: Any = None, uid: str = "") -> S:
        return self.aggregate(Max(selector), window_function, None, uid)

    def average(self, selector: Selector = None, window_function: Any = None, uid: str = "") -> S:
        return self.aggregate(Average(selector), window_function, None, uid)

    def top(self, n: int, *order: SortOrder, uid: str = "") -> S:
        """Emits the first `n` values of each window as Ranked, sorted by one or more fields, like ROW_NUMBER() <= n in SQL:

            totals.window_all(hours).top(3, descending("sold"), ascending("product"))

        Values that are equal in all fields are sorted by their encoding. If a ranking changes, all its earlier rows are
        withdrawn. The nodes run this operator. The nodes store `n` values for a window, as pickles unless `returns` has declared
        the values' type."""
        if not order or not all(isinstance(one, SortOrder) for one in order):
            raise JobProgramError(f'top needs at least one field to sort by, such as descending("price"), but got {order!r}')
        for one in order:
            check_field("top", self._type, one.field)
        properties = {"n": str(n), "order": ",".join(one.direction for one in order)}
        fields = [functools.partial(sort_field, one.field) for one in order]
        result = functools.partial(ranked, getattr(self._plan.windows, "zone", None))
        return self._on_nodes(BuiltInCall("top", properties, fields=fields, result=result), uid)

    def _on_nodes(self, call: BuiltInCall, uid: str) -> S:
        """Adds a built-in operator on these windows."""
        plan = self._plan
        if self._built_in is None or not isinstance(plan.windows, (TimeWindows, SessionWindows)):
            raise JobProgramError(f"{call.name} needs windows of time, but got {plan.windows!r}")
        if plan.late is not None:
            raise JobProgramError(f"{call.name} has no output for late records: remove side_output_late_data")
        windows = job.OperatorDefinition(
            kind=job.OPERATOR_KIND_WINDOW, windows=plan.windows.definition(), allowed_lateness_ms=plan.lateness,
            early_results_ms=plan.early,
        )
        return self._built_in(dataclasses.replace(call, windows=windows), uid)


def count_windows(size: int, slide: int = 0) -> CountWindows:
    """Returns windows of a fixed number of values."""
    for what, number in (("size", size), ("slide", slide or size)):
        if type(number) is not int or number < 1:
            raise JobProgramError(f"the {what} of windows by count must be a number of values, not {number!r}")
    return CountWindows(size, slide or size)


def windowed(
    windows: Any, *, allowed_lateness: Duration = 0, late_output: OutputTag | None = None, early_results: Duration = 0,
    **aggregates: AggregateFunction,
) -> Callable[[Callable[..., Any]], WindowOperator]:
    """Calls a plain function with each window of a key, and passes the named aggregates of the window's values:

        @windowed(TumblingEventTimeWindows.of(timedelta(minutes=1)), count=Count(), longest=Max(len))
        def per_minute(word, window, count, longest):
            yield f"{word} {count}"

        words.key_by(str).process(per_minute)

    The function returns one value, or yields any number. The other arguments are those of WindowedStream. Open windows find their
    aggregates by name, so a new version of the program may reorder, add and remove aggregates. An added aggregate is None in
    the windows that already had values.
    """

    def decorate(function: Callable[..., Any]) -> WindowOperator:
        if not aggregates:
            raise JobProgramError("@windowed needs at least one aggregate, such as count=Count(), or values=ToList()")
        check_call(default_name(function) or "the function", function, "key", "window", **aggregates)
        names = tuple(aggregates)

        @functools.wraps(function)
        def call(key: Any, window: Any, value: Any) -> Any:
            return function(key, window, **dict(zip(names, value)))

        operator = operator_of(Plan(
            windows, tuple(aggregates.values()), names, function=call, late=late_output,
            lateness=milliseconds("the allowed lateness", allowed_lateness, 0),
            early=milliseconds("the time between early results", early_results, 0),
        ))
        functools.update_wrapper(operator, function)  # type: ignore[arg-type]
        return operator

    return decorate

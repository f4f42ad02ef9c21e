"""Joins of two streams with keys."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable
from typing import Any, Generic

from .aggregates import ToBothLists
from .descriptors import check_call
from .engine.window.intervaljoin import IntervalJoin
from .engine.window.join import Join
from .engine.window.plan import Plan
from .errors import JobProgramError
from .functions import OutputTag, is_async
from .timewindows import Duration, milliseconds
from .windowedstream import S, WindowAssigner, operator_of

Process = Callable[[Any, str], S]
"""Adds a function of both streams to the job."""


def join_of(function: Any, how: str, types: tuple[Any, Any], late: OutputTag | None = None) -> Join:
    """Validates the settings of a join, and returns them."""
    if how not in ("inner", "left", "full"):
        raise JobProgramError(f'how must be "inner", "left" or "full", not {how!r}')
    if not callable(function):
        raise JobProgramError(f"a join needs a function of two values, not {function!r}")
    if is_async(function):
        raise JobProgramError("the function of a join cannot be a coroutine function: await in a later map or flat_map")
    check_call("the function of a join", function, "left", "right")
    return Join(function, how != "inner", types, late, right=how == "full")


class JoinedStreams(Generic[S]):
    """Two keyed streams whose values are joined if they are in the same window."""

    def __init__(self, process: Process[S], types: tuple[Any, Any], how: str) -> None:
        self._process, self._types, self._how = process, types, how

    def window(self, window_assigner: WindowAssigner) -> JoinedWindows[S]:
        """Says which windows."""
        return JoinedWindows(self, Plan(window_assigner, (ToBothLists(self._types),)))


class JoinedWindows(Generic[S]):
    """Two streams in windows."""

    def __init__(self, streams: JoinedStreams[S], plan: Plan) -> None:
        self._streams, self._plan = streams, plan

    def allowed_lateness(self, lateness: Duration) -> JoinedWindows[S]:
        """Like WindowedStream.allowed_lateness."""
        return JoinedWindows(self._streams, dataclasses.replace(self._plan, lateness=milliseconds("lateness", lateness, 0)))

    def side_output_late_data(self, output_tag: OutputTag) -> JoinedWindows[S]:
        """Like WindowedStream.side_output_late_data, for the values of both streams."""
        return JoinedWindows(self._streams, dataclasses.replace(self._plan, late=output_tag))

    def apply(self, function: Callable[[Any, Any], Any], uid: str = "") -> S:
        """Calls a function with each pair of values of a key and a window. The function returns one value, or yields any number.
        With how="left" a value of the first stream without a partner is paired with None, and with how="full" one of either."""
        join = join_of(function, self._streams._how, self._streams._types)
        operator = operator_of(dataclasses.replace(self._plan, join=join))
        operator.__name__ = getattr(function, "__name__", "join").replace("<lambda>", "window")
        return self._streams._process(operator, uid)


class IntervalJoined(Generic[S]):
    """Two keyed streams whose values are joined if their timestamps are close to each other."""

    def __init__(
        self, process: Process[S], types: tuple[Any, Any], how: str, bounds: tuple[int, int] | None = None,
        late: OutputTag | None = None,
    ) -> None:
        self._process, self._types, self._how, self._bounds, self._late = process, types, how, bounds, late

    def between(self, lower_bound: Duration, upper_bound: Duration) -> IntervalJoined[S]:
        """Sets how much the time of the second value may differ from the time of the first. Both bounds are inclusive. To match
        payments to orders, you might use timedelta(0) and timedelta(minutes=15). Values are kept for the length of the
        interval."""
        lower, upper = (milliseconds("a bound of an interval", bound, -(1 << 62)) for bound in (lower_bound, upper_bound))
        if lower > upper:
            raise JobProgramError(f"the lower bound of an interval is above the upper one: {lower} ms > {upper} ms")
        return IntervalJoined(self._process, self._types, self._how, (lower, upper), self._late)

    def side_output_late_data(self, output_tag: OutputTag) -> IntervalJoined[S]:
        """Sends values that arrive after their interval has ended to a side output."""
        return IntervalJoined(self._process, self._types, self._how, self._bounds, output_tag)

    def process(self, function: Callable[[Any, Any], Any], uid: str = "") -> S:
        """Calls a function with each pair, as soon as both values have arrived. The function returns one value, or yields any
        number. With how="left", a value of the first stream that can no longer get a partner is paired with None. With
        how="full", so is one of the second."""
        if self._bounds is None:
            raise JobProgramError("an interval join needs its interval, such as between(timedelta(0), timedelta(minutes=15))")
        return self._process(IntervalJoin(join_of(function, self._how, self._types, self._late), *self._bounds), uid)

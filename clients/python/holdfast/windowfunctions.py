"""Functions that see windows, and how they are called."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from types import GeneratorType
from typing import Any

from .errors import JobProgramError
from .functions import Function, is_async
from .timewindows import TimeWindow

Emit = Callable[[Any, TimeWindow, Any], Iterable[Any]]
"""Computes the results of a window from the key, the window, and the window's value."""


class WindowContext:
    """The context that a ProcessWindowFunction gets with the values."""

    def __init__(self, time: Any) -> None:
        self._time, self._window = time, TimeWindow(0, 0)

    def window(self) -> TimeWindow:
        """The window, with its start and its end in ms since 1970. The object also tells whether the result is a revision."""
        return self._window

    def current_processing_time(self) -> int:
        return self._time.processing_time()

    def current_watermark(self) -> int:
        return self._time.watermark()


class ProcessWindowFunction(Function):
    """Gets all values of one window and key, or their aggregate. The function yields any number of values, or returns an iterable
    or None."""

    Context = WindowContext

    def process(self, key: Any, context: WindowContext, elements: Iterable[Any]) -> Iterable[Any] | None:
        raise NotImplementedError


class ProcessAllWindowFunction(Function):
    """Like ProcessWindowFunction, for windows over all keys."""

    Context = WindowContext

    def process(self, context: WindowContext, elements: Iterable[Any]) -> Iterable[Any] | None:
        raise NotImplementedError


def check_function(function: Any, keyed: bool) -> None:
    """Rejects a function that cannot be called as a window function."""
    wanted = ProcessWindowFunction if keyed else ProcessAllWindowFunction
    other = ProcessAllWindowFunction if keyed else ProcessWindowFunction
    if isinstance(function, type) and issubclass(function, Function):
        raise JobProgramError(f"a window needs an instance of the class, not the class itself: {function.__name__}()")
    if isinstance(function, other) or not isinstance(function, wanted) and not callable(function):
        called = "(key, window, value)" if keyed else "(window, value)"
        raise JobProgramError(f"a window needs a function of {called}, or a {wanted.__name__}, not {function!r}")
    if is_async(getattr(function, "process", function)):
        raise JobProgramError("the function of a window cannot be a coroutine function: await in a later map or flat_map")


def in_zone(emit: Emit, windows: Any) -> Emit:
    """Wraps a function so that each window passed to the function carries a time zone."""
    zone = getattr(windows, "zone", None)

    def zoned(key: Any, window: TimeWindow, value: Any) -> Iterable[Any]:
        window.zone = zone  # type: ignore[assignment]
        return emit(key, window, value)

    return emit if zone is None else zoned


def emitter(function: Any, keyed: bool, listed: bool, time: Any) -> Emit:
    """Returns the callable that runs a window function. A plain function returns one value, or yields any number. With `listed`,
    the function gets the list of all values.
    """
    if function is None:
        return lambda key, window, value: (value,)
    if isinstance(function, (ProcessWindowFunction, ProcessAllWindowFunction)):
        context = WindowContext(time)

        def process(key: Any, window: TimeWindow, value: Any) -> Iterable[Any]:
            context._window = window
            given = (key, context) if keyed else (context,)
            return function.process(*given, value if listed else [value]) or ()  # type: ignore[call-arg]

        return process

    def call(key: Any, window: TimeWindow, value: Any) -> Iterable[Any]:
        result = function(key, window, value) if keyed else function(window, value)
        return result if isinstance(result, GeneratorType) else () if result is None else (result,)

    return call


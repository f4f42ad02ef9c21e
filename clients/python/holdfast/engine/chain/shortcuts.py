"""The paths that a window, a join or a hold may offer only for speed, and the switch that turns them off."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence, Sized
from typing import TYPE_CHECKING, Any

from holdfast.engine.state.workingcopy import Entry

from .builtin import Each, OnTimer

if TYPE_CHECKING:
    from .stages import Stage
    from .task import Task

NO_SHORTCUTS_VARIABLE = "HOLDFAST_TEST_NO_SHORTCUTS"
"""Jobs whose names contain the value of this variable take no shortcuts, so that tests can compare shortcuts with the rules."""

Combine = Callable[[Sequence[Entry], list[Any], Sequence[int]], bool]
"""Handles values together with their keys' state entries and their timestamps, and emits nothing. A result of False means that
nothing was changed.
"""
RunMany = Callable[["Stage", int, int, Sized], int]
"""Processes the leading values of a range of a stage's values, like `Stage.run`, and returns their number, which may be 0."""
Sweep = Callable[[int, Sequence[Entry]], "tuple[int, dict[int, list[Any]]]"]
"""Handles the event timers for one timestamp, given the entries of the timers' keys in order. The handler stops after a timer if
the attempt has an event. Returns the number of timers handled, which may be 0, and the keys that need another timer, grouped by
that timer's time."""
Series = Callable[[list[tuple[int, Any]]], int]
"""Handles unnamed event timers that data time has passed, given their times and keys in order. The handler sets no timers, and
stops after a timer if the attempt has an event. Returns the number of timers handled, which may be 0."""


def takes_shortcuts(job_name: str) -> bool:
    mark = os.environ.get(NO_SHORTCUTS_VARIABLE)
    return not mark or mark not in job_name


class Shortcuts:
    """The base of a subclass that adds shortcuts to an operator. Each shortcut has the same effect as the operator's rules."""

    def value_handler(self, take: Each, argument: int) -> Each:
        """Returns the fastest function for each value of an input. `take` works for any value."""
        return take

    def bypass(self, take: Each) -> Each:
        """Like `value_handler`, for a value from an earlier stage of the chain. `take` first looks up the value's key."""
        return take

    def timer_handler(self, on_timer: OnTimer) -> OnTimer:
        """Like `value_handler`, for each timer."""
        return on_timer

    def reads_values(self) -> bool:
        """Reports whether the operator needs the values themselves, and not only their keys and times."""
        return True

    def combiner(self, argument: int) -> Combine | None:
        return None

    def runner(self, argument: int) -> RunMany | None:
        return None

    def sweeper(self) -> Sweep | None:
        return None

    def series(self) -> Series | None:
        return None


def shortcuts_of(function: object, task: Task) -> Shortcuts:
    """Returns the shortcuts that a function may take, which may be none."""
    return function if isinstance(function, Shortcuts) and task.takes_shortcuts else Shortcuts()

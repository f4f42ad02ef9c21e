"""A hold without a key function keeps values under keys of one byte, so that it has few to fetch. A lane is such a key that all
results of one upstream key share, so they reach one subtask and stay in order (docs/internals/timing.md)."""

from __future__ import annotations

from collections.abc import Callable
from zlib import crc32

from .stages import Stage
from .task import Task

Lane = Callable[[], bytes]
"""Returns the lane of the current value."""

_LANES = [bytes([number]) for number in range(256)]


def lane_after(task: Task, behind: Stage | None) -> Lane:
    """Returns the lanes of the results that come from a stage."""
    if behind is None or behind.operator.flow.definition is None:  # the key is unknown, but an edge keeps each sender's order
        return lambda: _LANES[task.subtask[0] & 255]
    key = behind.operator.encoded_key
    return lambda: _LANES[crc32(key()) & 255]


def lane_as_sent(task: Task) -> Lane:
    """Returns the lanes of the records that come from other subtasks."""
    return lambda: bytes(task.arrived[task.origins.first + (task.in_hand() or 0)])

"""The program's settings for a window operator."""

from __future__ import annotations

import dataclasses
from typing import Any, Protocol

from holdfast._proto import job_pb2 as job
from holdfast.functions import AggregateFunction, OutputTag

from .join import Join


class Assigner(Protocol):
    """What a program passes to `window`. Its class selects the operator, in `windowedstream.KINDS`."""

    @property
    def event_time(self) -> bool:
        """Whether the windows follow the watermark."""

    @property
    def span(self) -> int:
        """The most ms by which the window of a single value ends after that value."""

    def definition(self) -> job.WindowDefinition:
        """Returns what the nodes know of the windows. A new version of a program must have the same definition."""


@dataclasses.dataclass(frozen=True)
class Plan:
    """The program's settings for its windows."""

    windows: Assigner
    aggregates: tuple[AggregateFunction, ...]
    names: tuple[str, ...] = ()  # the names of the aggregates; a single one may have none
    type: Any = None  # the accumulator type of a single aggregate
    function: Any = None  # called with each result
    keyed: bool = True
    lateness: int = 0  # ms
    late: OutputTag | None = None  # where late values go
    early: int = 0  # ms between early results, or 0 if there are none
    join: Join | None = None  # set for a window join, whose values are pairs of a side (0 or 1) and a value

"""How a source derives its watermark. Names and meanings are those of PyFlink."""

from __future__ import annotations

import dataclasses
import inspect
import operator
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Annotated, Any

import msgspec

from ._proto import job_pb2 as job
from .errors import JobProgramError

OUT_OF_ORDERNESS = timedelta(seconds=5)
"""The default for a source without a strategy, in a job with event time."""
EVENT_TIMERS = "$event-time"
"""The state in which an operator keeps its event-time timers."""
MILLISECOND = timedelta(milliseconds=1)


class TimestampAssigner:
    """Extracts the event time from a value. A plain function of the value, or of the value and the record's timestamp, works
    too."""

    def extract_timestamp(self, value: Any, record_timestamp: int) -> int | datetime:
        """Returns the time in ms since 1970, or as a datetime with a time zone. `record_timestamp` is the timestamp of the
        Kafka record."""
        raise NotImplementedError


@dataclasses.dataclass(frozen=True)
class WatermarkStrategy:
    """Says how a source derives its watermark, which is the highest timestamp minus the allowed out-of-orderness.

    Partitions without new records do not hold back the watermark. Start with `for_bounded_out_of_orderness` or
    `for_monotonous_timestamps`."""

    max_out_of_orderness: timedelta = OUT_OF_ORDERNESS
    timestamp_assigner: Any = None
    idleness: timedelta | None = None
    quiet: timedelta | None = None
    alignment: tuple[str, timedelta] | None = None
    _follows: str = ""  # the uid of the sink that writes what the source reads
    _unordered: bool = False

    @staticmethod
    def no_watermarks() -> WatermarkStrategy:
        """Returns the strategy of a source that has none, to which you can add a timestamp assigner. Files and tables then hold
        event time back until they are read, so none of their rows is late. Records of Kafka may be 5 seconds out of order."""
        return WatermarkStrategy(_unordered=True)

    def _sets_order(self) -> bool:
        """Reports whether the program has said how time advances while the source is read."""
        return not self._unordered or (self.idleness, self.quiet, self.alignment) != (None, None, None)

    @staticmethod
    def for_bounded_out_of_orderness(max_out_of_orderness: timedelta) -> WatermarkStrategy:
        """Returns a strategy in which a record may be older than an earlier record by the given duration without being late."""
        return WatermarkStrategy(max_out_of_orderness)

    @staticmethod
    def for_monotonous_timestamps() -> WatermarkStrategy:
        """Returns a strategy for records whose timestamps never decrease within a partition."""
        return WatermarkStrategy(timedelta(0))

    def with_timestamp_assigner(self, assigner: TimestampAssigner | Callable[..., int | datetime]) -> WatermarkStrategy:
        """Takes event times from the values. Without an assigner, the timestamps of the Kafka records are used."""
        if not callable(getattr(assigner, "extract_timestamp", assigner)):
            raise JobProgramError(f"a timestamp assigner must be a function or a TimestampAssigner, not {assigner!r}")
        return dataclasses.replace(self, timestamp_assigner=assigner)

    def with_idleness(self, idle: timedelta) -> WatermarkStrategy:
        """Sets how long a partition must be without new records before it stops holding back the watermark. The default is 5
        seconds."""
        return dataclasses.replace(self, idleness=idle)

    def with_quiet(self, quiet: timedelta) -> WatermarkStrategy:
        """Sets how long all partitions must be without new records before event time continues by the clock, so that the last
        window closes too. The default is 10 seconds. With `timedelta.max`, time waits for the next record."""
        return dataclasses.replace(self, quiet=quiet)

    def with_watermark_alignment(self, group: str, max_drift: timedelta) -> WatermarkStrategy:
        """Keeps the sources of a group in step: a subtask stops reading while its watermark is more than `max_drift` ahead of the
        slowest subtask. Subtasks that are idle, or whose time has not moved for 10 seconds, are not waited for."""
        if not isinstance(group, str) or not group:
            raise JobProgramError(f"an alignment group needs a name, not {group!r}")
        return dataclasses.replace(self, alignment=(group, max_drift))

    def proto(self) -> job.WatermarkStrategy:
        """Returns the strategy's part of the job's specification."""
        spec = job.WatermarkStrategy(
            max_out_of_orderness_ms=_ms("out-of-orderness", self.max_out_of_orderness, 0),
            own_timestamps=self.timestamp_assigner is not None, follows_sink=self._follows,
        )
        if self.alignment is not None:
            spec.alignment_group, spec.max_drift_ms = self.alignment[0], _ms("drift", self.alignment[1])
        if self.idleness is not None:
            spec.idle_ms = _ms("idleness", self.idleness)
        if self.quiet == timedelta.max:
            spec.never_quiet = True
        elif self.quiet is not None:
            spec.quiet_ms = _ms("quiet", self.quiet)
        return spec


def tell_time(
    nodes: Iterable[Any], operators: Iterable[job.Operator], heads: Container[Any], strategies: Mapping[str, WatermarkStrategy]
) -> None:
    """Gives the job's sources watermark strategies, if any operator has event-time timers or the program sets a strategy."""
    every, nodes = list(operators), list(nodes)
    for step in [node for node in nodes if node.assigner is not None]:
        while step.source is None and not getattr(step.inputs[0].node.source, "on_nodes", False):
            if step in heads:
                why = "must run in the chain of its source, but has another parallelism or starts a new chain"
                raise JobProgramError(f"timestamps are assigned after operator {step.uid!r}: it {why}")
            step = step.inputs[0].node
    asked = any(node.watermarks or "event-time" in getattr(node.source, "properties", ()) for node in nodes)
    asked = asked or any(node.built_in is not None for node in nodes)
    if asked or any(state.name == EVENT_TIMERS for spec in every for state in spec.states):
        for spec in every:
            if spec.HasField("source"):
                spec.watermarks.CopyFrom(strategies[spec.uid].proto())


class Assigning:
    """Gives each source record the timestamp that the program assigns to the record's value."""

    def __init__(self, task: Any, uid: str, assigner: Any, head: Callable[[list[Any], Sequence[int]], None]) -> None:
        assign = getattr(assigner, "extract_timestamp", assigner)
        self._task, self._uid, self._head = task, uid, head
        self._assign, self._takes_two = assign, takes_two(assign)

    def take(self, values: list[Any], records: Sequence[int]) -> None:
        """Handles a batch. Records that were filtered out earlier have no timestamp, and do not advance the watermark."""
        task = self._task
        given = [task.origins.times(records)] if self._takes_two else []
        times, values, records = task.for_each(self._assign, values, records, self._uid, *given)
        try:
            msgspec.convert([times], _Times)
        except msgspec.ValidationError:
            times, values, records = task.for_each(lambda _, at: millis(at), values, records, self._uid, times)
        task.origins.set_times(records, times)
        self._head(values, records)


def takes_two(function: Callable[..., Any]) -> bool:
    try:
        inspect.signature(function).bind("value", 0)
    except TypeError:
        return False
    except ValueError:  # some functions written in C have no signature
        pass
    return True


def _ms(what: str, duration: timedelta, least: int = 1) -> int:
    if not isinstance(duration, timedelta):
        raise JobProgramError(f"the {what} of a watermark strategy must be a timedelta(seconds=...), not {duration!r}")
    if duration < least * MILLISECOND:
        raise JobProgramError(f"the {what} of a watermark strategy must be at least {least} ms, but is {duration}")
    return duration // MILLISECOND


def millis(at: Any) -> int:
    """Converts a point in time to ms since 1970. A number of seconds, such as `time.time` returns, would be mistaken for a date
    in 1970.
    """
    if isinstance(at, datetime):
        if at.tzinfo is None:
            raise TypeError(f"{at!r} has no time zone: say which one is meant, such as tzinfo=timezone.utc")
        return int((at - EPOCH) // MILLISECOND)
    try:
        time = operator.index(at)
    except TypeError:
        raise TypeError(f"a time must be a whole number of ms since 1970, or a datetime with a time zone, not {at!r}") from None
    if abs(time) > LATEST:
        raise ValueError(f"{time} ms since 1970 is not a valid time")
    return time


LATEST = (1 << 63) - 1
EPOCH = datetime.fromisoformat("1970-01-01T00:00:00+00:00")


class _Times(msgspec.Struct, array_like=True):
    """A list of valid timestamps. msgspec checks their types and their range in one pass. A Struct is used because msgspec then
    prepares the check only once.
    """

    times: list[Annotated[int, msgspec.Meta(ge=-LATEST, le=LATEST)]]

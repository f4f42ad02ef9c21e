"""What the sinks have in common that the nodes write with a connector other than Kafka (docs/simple-mode.md, S25)."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Any

from ._proto import job_pb2 as job
from .changes import Delete
from .rows import to_row
from .sinks import HostOutput, Output, ProducerRecord

Cells = Sequence[tuple[bytes | None, bytes | None]]
"""The keys and values of the records for one value of a stream."""
Time = Callable[[], int | None]


def uid_for(prefix: str, place: str) -> str:
    """Returns a uid made of the last name in a table, topic or path that is no pattern."""
    name = next((name for name in reversed(place.split("/")) if name and "*" not in name), "")
    return f"{prefix}-{re.sub(r'[^A-Za-z0-9_]+', '-', name)[:60]}".rstrip("-")


class ConnectorSink:
    """A sink with the guarantee exactly-once."""

    needs_checkpoints = True

    def __init__(self, connector: str, target: str, properties: dict[str, str]) -> None:
        self._connector, self._target, self.properties = connector, target, properties

    def default_uid(self) -> str:
        return uid_for(self._connector, self._target)

    def spec(self) -> job.SinkSpec:
        return job.SinkSpec(
            connector=self._connector, topics=[self._target], properties=self.properties,
            delivery_guarantee=job.DELIVERY_GUARANTEE_EXACTLY_ONCE,
        )

    def output(self, uid: str, convert: Callable[[Any], Any] | None, time: Time | None = None) -> Output:
        """Returns what takes the values of one attempt. `time` returns the event time of the current value."""
        return _Output(uid, self._cells if convert is None else lambda value: self._cells(convert(value)), time)

    def _cells(self, value: Any) -> Cells:
        if type(value) is Delete:
            raise TypeError("only a PostgresSink with key= can delete rows")
        return ((None, to_row(value)),)


class _Output(HostOutput):
    def __init__(self, uid: str, cells: Callable[[Any], Cells], time: Time | None) -> None:
        super().__init__(uid, [], cells)
        self._time = time

    def _put(self, result: Cells) -> None:
        for key, value in result:
            super()._put((key, value) if self._time is None else ProducerRecord(value, key, timestamp=self._time()))

    def _check(self, record: ProducerRecord) -> int:
        """Keeps the timestamp as it is: only Kafka refuses times before 1970 or in the future."""
        return 1

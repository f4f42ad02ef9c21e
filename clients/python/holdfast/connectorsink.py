"""What the sinks have in common that the nodes write with a connector other than Kafka (docs/simple-mode.md, S25)."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Any

from ._proto import job_pb2 as job
from .changes import Delete
from .crossing import Typed
from .rowvalues import to_row
from .sinks import HostOutput, ProducerRecord
from .stamps import Label, Withdrawal, header_of

Cells = Sequence[tuple[bytes | None, bytes | None]]
"""The keys and values of the records for one value of a stream."""
Time = Callable[[], int | None]
STAMP_BYTES = 96  # of a header with a stamp, at most


def uid_for(prefix: str, place: str) -> str:
    """Returns a uid made of the last name in a table, topic or path that is no pattern."""
    name = next((name for name in reversed(place.split("/")) if name and "*" not in name), "")
    return f"{prefix}-{re.sub(r'[^A-Za-z0-9_]+', '-', name)[:60]}".rstrip("-")


class SerializedRow(bytes):
    """A row that has been serialized for its sink already."""


class RowsCrossing(Typed):
    """How such rows go to other subtasks and into state."""

    def __init__(self, origin: str) -> None:
        super().__init__(origin, bytes)
        self.hold, self.give = bytes, SerializedRow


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

    def upserts(self) -> bool:
        """Reports whether the sink writes rows by their keys, and so takes withdrawals."""
        return self._connector == "postgres" and bool(self.properties.get("key"))

    def appends(self) -> bool:
        """Reports whether the sink stores rows that it can never take back."""
        return self._connector != "program" and not self.upserts()

    def row(self, value: Any) -> SerializedRow:
        """Serializes a value for a sink that appends."""
        ((_, row),) = self._cells(value)
        return SerializedRow(row or b"")

    def output(self, uid: str, convert: Callable[[Any], Any] | None, time: Time | None = None) -> RowOutput:
        """Returns what takes the values of one attempt. `time` returns the event time of the current value."""

        def cells(value: Any) -> Cells:
            if type(value) is SerializedRow:
                return ((None, value),)
            return self._cells(value if convert is None else convert(value))

        return RowOutput(uid, cells, time)

    def _cells(self, value: Any) -> Cells:
        if type(value) is Delete:
            raise TypeError("only a PostgresSink with key= can delete rows")
        return ((None, to_row(value)),)


class RowOutput(HostOutput):
    """The rows of one attempt."""

    def __init__(self, uid: str, cells: Callable[[Any], Cells], time: Time | None) -> None:
        super().__init__(uid, [], cells)
        self._time = time
        self._label: Callable[[], Label | None] | None = None
        self._lag = 0

    def take_stamps(self, label: Callable[[], Label | None], lag: int) -> None:
        """Tells an upsert sink which rows are provisional. `label` returns that of the current value."""
        self._label, self._lag = label, lag

    def withdraw(self, withdrawal: Withdrawal) -> None:
        stamp, time = withdrawal
        super()._put(ProducerRecord(None, headers=[header_of(stamp, time, self._lag)], timestamp=time))

    def _put(self, result: Cells) -> None:
        if self._time is None:
            for cells in result:
                super()._put(cells)
            return
        time, label = self._time(), self._label and self._label()
        headers = [header_of(label.stamp, time or 0, self._lag)] if label and label.stamp else ()
        for key, value in result:
            super()._put(ProducerRecord(value, key, headers=headers, timestamp=time))

    def _check(self, record: ProducerRecord) -> int:
        """Keeps the timestamp as it is: only Kafka refuses times before 1970 or in the future."""
        return STAMP_BYTES if record.headers else 1

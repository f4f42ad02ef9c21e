"""Sinks that hand committed output to a function of the program (docs/guides/own-connectors.md)."""

from __future__ import annotations

import dataclasses
import logging
from collections.abc import Callable
from typing import Any, Generic, TypeVar

from holdfast._proto import simple_pb2 as simple
from holdfast.asynccalls import Waiter
from holdfast.descriptors import check_call
from holdfast.engine.edgecodec.crossing import Pickled
from holdfast.engine.records.failures import ERROR_CHARACTERS, stack, text, wire_text
from holdfast.engine.transport.sinks import octets
from holdfast.errors import USER_CODE
from holdfast.timewindows import Duration

from .connectorsink import Cells, ConnectorSink
from .formats import duration, properties_of

T = TypeVar("T")

log = logging.getLogger("holdfast")


@dataclasses.dataclass
class Committed(Generic[T]):
    """A batch of output whose checkpoint has completed. A redelivered batch has the same id and values."""

    values: list[T]
    id: str
    """Unique among all batches. Use it as an idempotency key."""
    sink: str = ""
    """The id of the sink. A restore, a new version and a rescale each start a new one."""
    position: int = 0
    """Increases from batch to batch for the same sink id."""
    value_ids: list[str] = dataclasses.field(default_factory=list)
    """An idempotency key for each value."""
    rejected: dict[int, str] = dataclasses.field(default_factory=dict)

    def reject(self, index: int, reason: object) -> None:
        """Reports a value that the target will never accept. The job's policy for failed records applies to that value."""
        if not 0 <= index < len(self.values):
            raise IndexError(f"cannot reject value {index} of a batch of {len(self.values)}")
        self.rejected[index] = str(reason)


class CommittedSink(ConnectorSink):
    """Stores values in the cluster, in the encoding used between subtasks, and passes them to the user's function once they are
    committed.
    """

    def __init__(self, uid: str, function: Callable[[Committed[Any]], Any], timeout: Duration | str | None) -> None:
        check_call("the function of sink_committed", function, "batch")
        super().__init__("program", uid, properties_of({"timeout": duration("timeout", timeout)}))
        self.uid, self._function, self._codec = uid, function, Pickled(uid)

    def appends(self) -> bool:
        """Returns False, because the function gets provisional values immediately."""
        return False

    def _cells(self, value: Any) -> Cells:
        return ((None, octets(self._codec.hold(value))),)

    def answer(self, sent: simple.DeliverResponse, waiter: Waiter) -> simple.DeliverRequest:
        """Calls the function with a batch."""
        try:
            values = self._codec.give_all(self._codec.unpack(list(sent.records.values.lengths), sent.records.values.data))
            batch = Committed(values, sent.id, sent.sink, sent.position, [f"{sent.id}/{at}" for at in sent.records.offsets])
            waiter.result(self._function(batch))
        except USER_CODE as error:
            log.warning("the sink %s has failed, and gets the batch %s again: %s", self.uid, sent.id, stack(error))
            return simple.DeliverRequest(failure=wire_text(text(error)))
        reasons = [(index, wire_text(reason[:ERROR_CHARACTERS])) for index, reason in sorted(batch.rejected.items())]
        return simple.DeliverRequest(rejections=[simple.Rejection(index=index, reason=reason) for index, reason in reasons])

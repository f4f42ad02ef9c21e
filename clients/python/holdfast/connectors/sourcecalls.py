"""Answers the calls of a node that runs the program's sources: for splits, pages and timestamps (S18 and S24)."""

from __future__ import annotations

import contextlib
import queue
import threading
from collections.abc import Callable, Sequence
from typing import Any, Protocol

from holdfast._proto import operator_pb2 as pb
from holdfast._proto import simple_pb2 as simple
from holdfast.asynccalls import Waiter
from holdfast.engine.chain.graph import Node
from holdfast.engine.chain.operators import Operator
from holdfast.engine.edgecodec.crossing import Crossing, Pickled
from holdfast.engine.records.failures import stack, text, wire_text
from holdfast.engine.transport.sinks import octets
from holdfast.errors import USER_CODE, UnreadableError
from holdfast.functions import instance, method
from holdfast.schemas import NO_VALUE
from holdfast.timewindows import milliseconds
from holdfast.watermarks import millis, takes_two

from .cursorsource import CursorSource, Page, split_names

PART_BYTES = 1 << 20  # the size limit of each message in an answer, unless a single value is larger
VALUE_BYTES = 3 << 20


class Instance(Protocol):
    """The program's side of a step, for one attempt of a subtask."""

    def answer(self, call: simple.Call, waiter: Waiter) -> list[simple.Answer]: ...

    def close(self) -> None: ...


class Pages:
    """Reads a source with a cursor."""

    def __init__(self, uid: str, source: CursorSource) -> None:
        self._source, self._codec = source, Pickled(uid)

    def answer(self, call: simple.Call, waiter: Waiter) -> list[simple.Answer]:
        if call.kind == simple.CALL_KIND_SPLITS:
            return [simple.Answer(splits=split_names(waiter.result(self._source.splits())))]
        page = waiter.result(self._source.read(call.poll.split, call.poll.cursor.decode(), call.poll.limit))
        if not isinstance(page, Page) or not isinstance(page.cursor, (str, type(None))):
            raise TypeError(f"a source must return a Page whose cursor is a str, but returned {page!r:.100}")
        answers = [simple.Answer(more=True, outputs=[_output(part)]) for part in self._parts(page) if part]
        if answers and not page.end and (page.cursor or "") in ("", call.poll.cursor.decode()):
            raise UnreadableError(
                "the page has values but no new cursor, so it would be read again for ever; "
                "return the cursor after these values, or set end=True on the last page"
            )
        wait = milliseconds("the wait of a page", page.wait, 0)
        return [*answers, simple.Answer(polled=simple.Polled(cursor=octets(page.cursor), end=bool(page.end), wait_ms=wait))]

    def _parts(self, page: Page) -> list[list[bytes]]:
        parts: list[list[bytes]] = [[]]
        size = 0
        for value in page.values:
            cell = octets(self._codec.hold(value)) or b""
            if len(cell) > VALUE_BYTES:
                raise ValueError(f"a value of the source takes {len(cell)} bytes, but at most {VALUE_BYTES} are allowed")
            if size + len(cell) > PART_BYTES:
                parts.append([])
                size = 0
            parts[-1].append(cell)
            size += len(cell) + 1
        return parts

    def close(self) -> None:
        pass


def _output(cells: list[bytes]) -> simple.Output:
    values = simple.Column(data=b"".join(cells), lengths=map(len, cells))
    return simple.Output(records=simple.Records(count=len(cells), values=values))


class Timestamps:
    """Computes the timestamps from which the node derives watermarks. Records that fail are left out, because the chain reports
    those failures.
    """

    def __init__(self, reading: Crossing, path: Sequence[Node]) -> None:
        """`path` leads from the operator that takes the records, through maps and filters, to the operator with the timestamp
        assigner.
        """
        self._reading, self._functions = reading, [instance(node.function) for node in path[1:]]
        self._steps = []
        for node, function in zip(path[1:], self._functions):
            Operator(node.uid, False).open(function)
            kind = node.name.partition(":")[0]
            self._steps.append((kind == "Map", method(kind, function)))
        assign = getattr(path[-1].assigner, "extract_timestamp", path[-1].assigner)
        self._assign = assign if takes_two(assign) else lambda value, _: assign(value)

    def answer(self, call: simple.Call, waiter: Waiter) -> list[simple.Answer]:
        batch, times = _as_batch(call.records), {}
        for index, (held, time) in enumerate(zip(self._reading.read(batch), batch.timestamps_ms)):
            try:
                if (value := self._value(held, waiter)) is not NO_VALUE:
                    times[index] = millis(self._assign(value, time))
            except USER_CODE:
                continue
        records = simple.Records(count=len(times), timestamps=times.values())
        return [simple.Answer(outputs=[simple.Output(records=records, causes=list(times))])]

    def _value(self, held: Any, waiter: Waiter) -> Any:
        value = self._reading.give(held)
        for maps, call in self._steps:
            if value is not NO_VALUE:
                result = waiter.result(call(value))
                value = result if maps else value if result else NO_VALUE
        return value

    def close(self) -> None:
        for function in self._functions:
            if hasattr(function, "close"):
                function.close()


def _as_batch(records: simple.Records) -> pb.OutputBatch:
    """Returns the records of a call in the form in which the chain will get them."""
    splits: dict[tuple[bytes, int], int] = {}
    numbers, topics, at = [], records.topics.data, 0
    for length, partition in zip(records.topics.lengths, records.partitions):
        numbers.append(splits.setdefault((topics[at : (at := at + max(length, 0))], partition), len(splits)))
    return pb.OutputBatch(
        keys=records.keys.data, key_lengths=[length + 1 for length in records.keys.lengths] or [0] * records.count,
        values=records.values.data, value_lengths=[length + 1 for length in records.values.lengths],
        timestamps_ms=records.timestamps or [0] * records.count, record_origins=numbers, record_offsets=records.offsets,
        origins=[pb.Origin(topic=topic.decode(errors="replace"), partition=partition) for topic, partition in splits],
    )


class Calls:
    """Answers the calls of one stream. Each instance has a thread, so that a slow read delays neither heartbeats nor other
    instances.
    """

    def __init__(self, makers: dict[int, Callable[[], Instance]], send: Callable[[simple.RunRequest], None]) -> None:
        """`makers` is keyed by the index of the step."""
        self._makers, self._send = makers, send
        self._queues: dict[tuple[int, int], queue.SimpleQueue[simple.Call | None]] = {}

    def take(self, call: simple.Call) -> None:
        name = call.step, call.instance
        if name not in self._queues:
            self._queues[name] = queue.SimpleQueue()
            threading.Thread(target=self._serve, args=(self._queues[name],), name="holdfast-source", daemon=True).start()
        self._queues[name].put(call)
        if call.kind == simple.CALL_KIND_CLOSE:
            self._queues.pop(name).put(None)

    def close(self) -> None:
        for calls in self._queues.values():
            calls.put(None)

    def _serve(self, calls: queue.SimpleQueue[simple.Call | None]) -> None:
        with contextlib.ExitStack() as opened:
            waiter, made = opened.enter_context(contextlib.closing(Waiter())), None
            while (call := calls.get()) is not None:
                answers = [simple.Answer()]
                try:
                    if call.kind in (simple.CALL_KIND_SPLITS, simple.CALL_KIND_POLL, simple.CALL_KIND_RECORDS):
                        made = made or opened.enter_context(contextlib.closing(self._makers[call.step]()))
                        answers = made.answer(call, waiter)
                except USER_CODE as error:
                    said = {"message": text(error), "exception": type(error).__name__, "stack": stack(error)}
                    answers = [simple.Answer(failure={name: wire_text(value) for name, value in said.items()})]
                    answers[0].failure.unreadable = call.kind == simple.CALL_KIND_POLL and isinstance(error, UnreadableError)
                for answer in answers:
                    answer.id = call.id
                    self._send(simple.RunRequest(answer=answer))

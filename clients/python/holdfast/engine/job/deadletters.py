"""The destinations of records that fail (docs/guides/failed-records.md)."""

from __future__ import annotations

import threading
import time
from collections.abc import Mapping
from typing import Any

from confluent_kafka import Consumer, KafkaError, TopicPartition

from holdfast.connectors.connectorsink import ConnectorSink
from holdfast.connectors.kafka.outage import Outage, connect
from holdfast.connectors.kafka.reader import OUT_OF_RANGE
from holdfast.engine.records.failures import Failed, Moved, dead_letter, dead_letter_row
from holdfast.engine.records.origins import Place
from holdfast.engine.transport.sinks import Output
from holdfast.errors import Failure

AGAIN_RECORDS, AGAIN_WITHIN = 512, 10.0  # how many records are reread at a time, and the timeout in seconds
Letters = Mapping[str, tuple[str, Any]]
"""The uid and sink for a chain's dead letters, keyed by source uid."""


class Again:
    """Reads a record from the source again, after a value derived from that record has failed in another subtask. Several records
    are read at once, because other failed records are usually close by."""

    def __init__(self, source: Any) -> None:
        self._source, self._records = source, {}  # type: ignore[var-annotated]
        self._consumer: Any = None

    def record(self, place: Place) -> Any:
        """Returns a record, or None if the source does not have it any more."""
        name = place.topic, place.partition, place.offset
        if name not in self._records:
            self._records = {(record.topic(), record.partition(), record.offset()): record for record in self._read(place)}
        return self._records.get(name)

    def _read(self, place: Place) -> list[Any]:
        if self._consumer is None:
            outage = Outage(self._source.name)
            self._consumer = connect(Consumer, self._source.config(outage), outage, threading.Event())
        self._consumer.assign([TopicPartition(place.topic, place.partition, place.offset)])
        until = time.monotonic() + AGAIN_WITHIN
        while time.monotonic() < until:
            first = self._consumer.poll(0.5)
            if first is None:
                continue
            if (error := first.error()) is None:
                return [first, *(record for record in self._consumer.consume(AGAIN_RECORDS, 0) if record.error() is None)]
            if error.code() in (*OUT_OF_RANGE, KafkaError._PARTITION_EOF):
                return []
        raise Failure(f"{place} could not be read again for its dead letter within {AGAIN_WITHIN:.0f} s")

    def close(self) -> None:
        if self._consumer is not None:
            self._consumer.close()


class DeadLetters:
    """Writes a chain's failed records as dead letters."""

    def __init__(
        self, letters: Letters, sources: Mapping[str, Any], job: str, for_replay: Mapping[str, str] | None = None
    ) -> None:
        """`for_replay` holds additional headers, which rows do not need."""
        made = {uid: sink.output(uid, lambda letter: letter) for uid, sink in letters.values()}
        self._of = {source: made[uid] for source, (uid, _) in letters.items()}
        self.outputs: list[Output] = list(made.values())
        self._of_rows = [made[uid] for uid, sink in letters.values() if isinstance(sink, ConnectorSink)]
        self._again = {uid: Again(sources[uid]) for uid in letters if getattr(sources[uid], "readable_here", False)}
        self._job = job
        self._for_replay = {name: value for name, value in (for_replay or {}).items() if value}

    def put(self, record: Any, why: Failed) -> None:
        """Writes a dead letter. If the value failed outside the source's subtask, the letter holds the source's record.
        """
        output = self.outputs[0]
        if isinstance(record, Moved):
            place, moved = record.place, record
            output = self._of.get(place.source if place else "", output)
            record = moved.record
            if record is None and place and place.source in self._again:
                record = self._again[place.source].record(place)
            record = moved if record is None else record  # the source's record is gone
        if output in self._of_rows:
            output.put(dead_letter_row(record, why, self._job))
        else:
            output.put(dead_letter(record, why, self._job, **self._for_replay))

    def close(self) -> None:
        for again in self._again.values():
            again.close()

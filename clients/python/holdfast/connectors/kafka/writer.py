"""Writes the output of an attempt to Kafka, for the sinks whose output does not go to the nodes."""

from __future__ import annotations

import logging
import math
import threading
import time
from collections.abc import Callable, Sequence
from queue import Empty, SimpleQueue
from typing import Any

from confluent_kafka import KafkaError, KafkaException, Message, Producer

from holdfast.engine.transport.session import Inbox
from holdfast.engine.transport.sinks import Output, ProducerRecord, Published, octets, record_of
from holdfast.errors import USER_CODE, Failure, blame

from .outage import UNKNOWN, Gone, Outage, connect

FULL_RECORDS = 100_000  # a writer reports that it is full when this many records are queued
PATIENCE = 3.0  # seconds without a confirmation until the topic is checked
BATCH_BYTES = 1_000_000  # librdkafka's batch.size

log = logging.getLogger("holdfast.kafka")


class Writer(Output):
    """A Kafka producer with its own thread. Only that thread uses the producer, so delivery reports need no lock."""

    def __init__(
        self, uid: str, config: dict[str, Any], outage: Outage, topic: str, waits: bool, serialize: Callable[[Any], Any]
    ) -> None:
        self._uid, self._config, self._outage, self._topic = uid, config, outage, topic
        self.waits, self._serialize = waits, serialize
        self.rows: list[ProducerRecord] = []
        self._jobs: SimpleQueue[list[ProducerRecord]] = SimpleQueue()
        self._written = self._produced = 0
        self._open: dict[int, list[ProducerRecord]] = {}  # unconfirmed records, keyed by the first record's number
        self._refused: Message | None = None  # a record of a batch that is too large for its topic
        self._batch = int(config.get("batch.size", BATCH_BYTES))
        self._error: Exception | None = None
        self._closed = threading.Event()
        self._waiting_since, self._looked = math.inf, False

    def open(self, published: Published, inbox: Inbox) -> None:
        self._inbox = inbox
        self._thread = threading.Thread(target=self._run, name="holdfast-writer", daemon=True)
        self._thread.start()

    def put(self, value: Any) -> None:
        try:
            record = record_of(self._serialize(value))
            record.key, record.value = octets(record.key), octets(record.value)
            self.rows.append(record)
        except USER_CODE as error:
            blame(error, self._uid)
            raise

    def take(self) -> list[ProducerRecord]:
        records, self.rows = self.rows, []
        return records

    def write(self, held: list[ProducerRecord]) -> None:
        if held:
            self._written += len(held)
            self._jobs.put(held)

    def mark(self) -> int:
        return self._written

    def safe(self, mark: int) -> bool:
        return self._error is None and self._confirmed() >= mark

    def full(self) -> bool:
        return self._written - self._produced >= FULL_RECORDS

    def check(self) -> None:
        if self._error is not None:
            raise self._error

    def close(self) -> None:
        """Drops unwritten records. An attempt that ends normally has already waited until all records were written."""
        self._closed.set()

    def _confirmed(self) -> int:
        """Returns the number of leading records that have all been confirmed."""
        return min(self._open, default=self._produced)

    # In its thread

    def _run(self) -> None:
        producer = None
        try:
            producer = connect(Producer, self._config, self._outage, self._closed)
            while not self._closed.is_set():
                try:
                    records = self._jobs.get(timeout=0.01 if self._open else 0.1)
                except Empty:
                    producer.poll(0)
                    self._outage.remind()
                    self._outage.check()
                    self._look_for_topic(producer)
                else:
                    first = self._produced
                    self._open[first] = records  # done first, because another thread checks what is confirmed
                    self._produced += len(records)
                    self._produce(producer, first, records)
                while self._refused is not None and not self._closed.is_set():
                    producer = self._divide(producer)
        except Gone:
            pass
        except Exception as error:
            self._fail(error)
        if producer is not None:
            _drop(producer)  # otherwise its records could be written after the next attempt's output

    def _produce(self, producer: Any, first: int, records: list[ProducerRecord]) -> None:
        """Produces records. Different partitions confirm records in any order, so the records of one call are counted together.
        """
        left, batch = [len(records)], self._batch

        def report(error: KafkaError | None, record: Message) -> None:
            if batch != self._batch:
                return  # the record is written again
            if error is not None and error.code() == KafkaError.MSG_SIZE_TOO_LARGE and batch > 1:
                self._refused = record  # it stays open, although the call's last record may still be written
                return
            if error is not None:
                self._fail(self._unwritten(error, record.topic() or self._topic, record, records))
                return
            left[0] -= 1
            if not left[0]:
                del self._open[first]
                self._outage.ended()
                self._inbox.wake.set()

        for record in records:
            options: dict[str, Any] = {"timestamp": record.timestamp} if record.timestamp is not None else {}
            if record.headers:
                options["headers"] = list(record.headers)
            while not self._closed.is_set() and self._refused is None:
                try:
                    producer.produce(
                        record.topic or self._topic, record.value, record.key, record.partition,
                        on_delivery=report, **options,
                    )
                    break
                except BufferError:  # librdkafka's own queue is full
                    producer.poll(0.05)
                    self._outage.check()
                except KafkaException as error:
                    raise self._unwritten(error.args[0], record.topic or self._topic) from error
        producer.poll(0)
        self._inbox.wake.set()

    def _divide(self, producer: Any) -> Any:
        """Writes all unconfirmed records again, in smaller batches. This is needed when a topic has a lower size limit than the
        broker, because librdkafka does not split a rejected batch. Records that did fit are written again too, to preserve their
        order. If a batch of one record is still rejected, that record is too large."""
        record, self._refused = self._refused, None
        self._batch = self._batch // 4 if self._batch > 4000 else 1
        topic = record.topic() if record is not None else self._topic
        log.info("sink %s: a batch is larger than the topic %s takes; writing it in smaller ones", self._uid, topic)
        _drop(producer)
        size = {"batch.size": self._batch} if self._batch > 1 else {"batch.num.messages": 1}
        producer = connect(Producer, self._config | size, self._outage, self._closed)
        for first, records in sorted(self._open.items()):
            self._produce(producer, first, records)
        return producer

    def _look_for_topic(self, producer: Producer) -> None:
        """Logs once that the topic is missing, long before librdkafka gives up on the topic's records."""
        if not self._open:
            self._waiting_since = math.inf
        elif self._waiting_since == math.inf:
            self._waiting_since = time.monotonic()
        elif time.monotonic() - self._waiting_since > PATIENCE and not self._looked:
            self._looked = True
            try:
                error = producer.list_topics(self._topic, 2).topics[self._topic].error
            except KafkaException:
                return  # the brokers are down, which is already logged
            if error is not None and error.code() in UNKNOWN:
                log.warning("%s", self._unwritten(error, self._topic))

    def _unwritten(
        self, error: KafkaError, topic: str, record: Message | None = None, written: Sequence[ProducerRecord] = ()
    ) -> Failure:
        """Explains why a record was not written, and names the relevant setting. The record is one of those in `written`."""
        code, size = error.code(), 0 if record is None else len(record)
        if code in UNKNOWN:
            why = f'the topic "{topic}" does not exist; create it'
        elif code == KafkaError.MSG_SIZE_TOO_LARGE and not size:
            why = f'a record for the topic "{topic}" is larger than message.max.bytes, a property of the sink; raise it'
        elif code == KafkaError.MSG_SIZE_TOO_LARGE:
            why = f'a record of {size} bytes is more than the topic "{topic}" accepts; raise its max.message.bytes'
        elif code == KafkaError.INVALID_TIMESTAMP:
            now = int(time.time() * 1000)  # Kafka rejects a whole batch, and its report has no timestamp
            times = [one.timestamp for one in written if one.timestamp is not None and (one.topic or self._topic) == topic]
            farthest = max(times, key=lambda at: abs(at - now), default=now)
            why = (f'the topic "{topic}" does not accept a record with the time {farthest} (it is {now} now); see its '
                   "message.timestamp.after.max.ms and message.timestamp.before.max.ms")
        else:
            why = f'a record for the topic "{topic}" was not written: {error.str()}'
        return Failure(f"sink {self._uid}: {why}")

    def _fail(self, error: Exception) -> None:
        if self._error is None and not self._closed.is_set():
            self._error = error
            self._inbox.wake.set()


def _drop(producer: Any) -> None:
    """Closes a producer, and discards its queued records."""
    producer.purge()
    producer.flush(1)

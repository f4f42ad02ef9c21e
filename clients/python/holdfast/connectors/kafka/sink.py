"""The Kafka sink."""

from __future__ import annotations

import copy
import enum
import logging
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from confluent_kafka import Producer

from holdfast._proto import job_pb2 as job
from holdfast.connectors.connectorsink import SerializedRow
from holdfast.connectors.formats import Format, format_properties
from holdfast.engine.rowcodec.rowvalues import to_json
from holdfast.engine.transport.sinks import HostOutput, Output, ProducerRecord, TimedOutput, record_of, timed
from holdfast.errors import JobProgramError

from .lending import Lending
from .outage import Outage
from .properties import accepted, check, has_no_effect, texts, understood
from .writer import Writer

SHOWN = ("bootstrap.servers", "compression.type", "partitioner")
ACKS = ("acks", "request.required.acks")
FORMER_PARTITIONER = "consistent_random"  # for jobs whose nodes did not record a partitioner

log = logging.getLogger("holdfast.kafka")


class DeliveryGuarantee(enum.Enum):
    """What a reader of the output sees after failures.

    NONE: records may be lost or repeated. AT_LEAST_ONCE: records may be repeated; a checkpoint waits until Kafka has confirmed
    all earlier output. EXACTLY_ONCE: the nodes publish the output of each completed checkpoint, and readers with
    isolation.level=read_committed see each record once. AT_LEAST_ONCE and EXACTLY_ONCE need checkpoints."""

    NONE = job.DELIVERY_GUARANTEE_NONE
    AT_LEAST_ONCE = job.DELIVERY_GUARANTEE_AT_LEAST_ONCE
    EXACTLY_ONCE = job.DELIVERY_GUARANTEE_EXACTLY_ONCE


class KafkaSink:
    """Writes to a topic, or to the one that a ProducerRecord names.

    `properties` are those of librdkafka's producer; `oauth_cb` may be a function that returns a token for OAUTHBEARER. With
    EXACTLY_ONCE, the properties configure the producer on the nodes. The program lends them its passwords, tokens and credential
    files, which are never stored. A property may also name a secret of the nodes, as ${env:HOLDFAST_SECRET_NAME} or ${file:PATH}.
    `topics` then declares the other topics that records may name.

    The key of a record decides its partition as with Kafka's own producer (partitioner=murmur2_random). A job that has already
    written with another partitioner keeps that partitioner until `partitioner` is set.

    With a `format`, such as Registry(url), values are dataclasses or dicts, or pairs of a key and such a row, and the nodes
    encode the values. The guarantee is then EXACTLY_ONCE. Without a format, the default guarantee is the job's: EXACTLY_ONCE,
    unless its checkpoints are off or at-least-once."""

    def __init__(
        self, topic: str, properties: Mapping[str, Any], guarantee: DeliveryGuarantee | None = None,
        topics: Iterable[str] = (), *, format: Format | None = None,
    ) -> None:
        if format is not None:
            properties = {**properties, **format_properties(format)}
        self.has_format = self.needs_checkpoints = "format" in properties
        self.follows_job, self._given = guarantee is None and not self.has_format, dict(properties)
        guarantee = guarantee or (DeliveryGuarantee.EXACTLY_ONCE if self.has_format else DeliveryGuarantee.NONE)
        if self.has_format and guarantee is not DeliveryGuarantee.EXACTLY_ONCE:
            raise JobProgramError(
                f"a Kafka sink with a format needs EXACTLY_ONCE, because the nodes encode its rows; with {guarantee.name}, call "
                "the serializers of confluent_kafka.schema_registry in the serializer of sink_to"
            )
        self._topics = [topic, *topics]
        self._take(guarantee)
        self.managed = False  # the topics exist only for this job, and are deleted with the job's state
        self._partitioners: dict[str, str] = {}  # keyed by the uid of each operator that writes here

    def _take(self, guarantee: DeliveryGuarantee) -> None:
        published = guarantee is DeliveryGuarantee.EXACTLY_ONCE
        given = {name: value for name, value in self._given.items() if not (published and self.follows_job and _is_local(name))}
        self._guarantee, self._properties = guarantee, texts(given, rename=not published)
        self._lending = Lending(self._topics[0], self._properties)

    def for_job(self, guarantee: DeliveryGuarantee) -> KafkaSink:
        """Returns the sink with the guarantee of its job, unless the program has chosen one."""
        if not self.follows_job:
            return self
        sink = copy.copy(self)
        sink._take(guarantee)
        return sink

    def login(self) -> job.Login:
        """Returns the current secrets of an exactly-once sink, for the nodes."""
        return job.Login(properties=self._lending.stored(), secrets=self._lending.secrets())

    def spec(self) -> job.SinkSpec:
        """Returns the sink's part of the job's specification."""
        properties = self._properties
        if "" in self._topics or not properties.get("bootstrap.servers"):
            raise JobProgramError("a Kafka sink needs a topic and bootstrap.servers")
        if "transactional.id" in properties:
            raise JobProgramError("transactional.id cannot be set; EXACTLY_ONCE uses its own transactions")
        if self._guarantee is DeliveryGuarantee.EXACTLY_ONCE:
            properties = self._lending.stored()  # only the nodes know which names they accept
        else:
            self._check_written()
            properties = {name: properties[name] for name in SHOWN if name in properties}
        return job.SinkSpec(
            connector="kafka", topics=self._topics, delivery_guarantee=self._guarantee.value, properties=properties,
            managed=self.managed,
        )

    def _check_written(self) -> None:
        what = f"the Kafka sink of {self._topics[0]}"
        check(what, self._properties)
        if self._properties.get("delivery.report.only.error") == "true":
            raise JobProgramError(
                "delivery.report.only.error must be false, because the sink needs all delivery reports to "
                "know what has been written"
            )
        given = {name: self._properties[name] for name in ACKS if name in self._properties}
        if self._guarantee is DeliveryGuarantee.AT_LEAST_ONCE:
            if "0" in given.values():
                raise JobProgramError("AT_LEAST_ONCE needs the broker's confirmation, so acks cannot be 0")
            if fewer := [f"{name}={value}" for name, value in given.items() if value not in ("all", "-1")]:
                log.warning(
                    "%s runs with acks=all, not %s: with AT_LEAST_ONCE no confirmed record may be lost with one broker",
                    what, fewer[0],
                )
        accepted("a Kafka sink", Producer, self._config(Outage(what)))

    def _config(self, outage: Outage) -> dict[str, Any]:
        """Returns the configuration for librdkafka."""
        given = understood(self._properties)
        if self._guarantee is DeliveryGuarantee.AT_LEAST_ONCE:
            given = {name: value for name, value in given.items() if name not in ACKS} | {"acks": "all"}
        idempotent = all(given.get(name, "all") in ("all", "-1") for name in ACKS)
        return {"enable.idempotence": idempotent, "log_level": 4} | given | outage.callbacks(given)

    def accept(self, uid: str, spec: job.SinkSpec) -> None:
        """Adopts the sink's specification from the cluster, which records the job's partitioner."""
        self._partitioners[uid] = spec.properties.get("partitioner", FORMER_PARTITIONER)

    def row_serializer(self, convert: Callable[[Any], Any] | None) -> Callable[[Any], ProducerRecord]:
        """Returns the serializer of a sink with a format. A row of None becomes a tombstone."""
        raw_keys = self._properties.get("key.format", "raw") == "raw"

        def serialize(value: Any) -> ProducerRecord:
            value = value if convert is None else convert(value)
            record = ProducerRecord(value) if hasattr(value, "_fields") else record_of(value)
            if SerializedRow in (type(record.key), type(record.value)):  # as from `to_upsert`
                return record
            if record.value is not None:
                record.value = to_json(record.value)
            if record.key is not None and not (raw_keys and isinstance(record.key, (str, bytes))):
                record.key = to_json(record.key, marks=not raw_keys)
            return record

        return serialize

    def output(self, uid: str, serializer: Callable[[Any], Any], time_: Callable[[], int | None] | None = None) -> Output:
        """Returns the output that receives the values of one attempt. `time_` returns the timestamp of the current value."""
        if self._guarantee is DeliveryGuarantee.EXACTLY_ONCE:
            return TimedOutput(uid, self._topics, serializer, time_) if time_ else HostOutput(uid, self._topics, serializer)
        outage = Outage(f"{self._topics[0]} on {self._properties['bootstrap.servers']}")
        config = {"partitioner": self._partitioners.get(uid, FORMER_PARTITIONER)} | self._config(outage)
        waits = self._guarantee is DeliveryGuarantee.AT_LEAST_ONCE
        return Writer(uid, config, outage, self._topics[0], waits, timed(serializer, time_) if time_ else serializer)


def _is_local(name: str) -> bool:
    """Reports whether a property concerns only a producer in the program."""
    return has_no_effect(name) or name in ("error_cb", "stats_cb", "throttle_cb")

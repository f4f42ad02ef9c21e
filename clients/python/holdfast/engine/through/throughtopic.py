"""The reading side of a topic that connects two parts of a job."""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Collection, Mapping
from contextlib import closing
from typing import Any

from confluent_kafka import KafkaError, KafkaException, TopicPartition
from confluent_kafka.admin import ConfigResource, NewTopic

from holdfast._proto import job_pb2 as job
from holdfast._proto import operator_pb2 as pb
from holdfast.connectors.kafka.client import Client
from holdfast.connectors.kafka.offsets import KafkaOffsetsInitializer
from holdfast.connectors.kafka.outage import Gone
from holdfast.connectors.kafka.reader import Reader
from holdfast.connectors.kafka.sink import DeliveryGuarantee, KafkaSink
from holdfast.connectors.kafka.source import KafkaSource
from holdfast.connectors.kafka.topicids import topic_id
from holdfast.engine.job.recorderrors import CONNECTION
from holdfast.engine.reading.poller import Batch
from holdfast.errors import Failure

COMPRESSION = "compression.type"
STEPS = 16  # positions remembered until their records may be deleted
ID_TRIES = 20
REFUSED = (KafkaError.TOPIC_AUTHORIZATION_FAILED, KafkaError.CLUSTER_AUTHORIZATION_FAILED)
WRONG = (
    *REFUSED, KafkaError.INVALID_PARTITIONS, KafkaError.INVALID_REPLICATION_FACTOR, KafkaError.INVALID_CONFIG,
    KafkaError.POLICY_VIOLATION, KafkaError.TOPIC_EXCEPTION,
)


class KafkaTopic:
    """A topic for `through`. Nothing else may write to it.

    `properties` are those of a KafkaSource. In the mode EXACTLY_ONCE the nodes write to the topic, and take their connection
    settings from the same properties. `publisher_properties` override those properties. Write passwords in the same way as for an
    EXACTLY_ONCE KafkaSink.

    The topic must exist, unless it is `managed`. The job creates a managed topic with the given number of `partitions`, or with
    four for each subtask that reads the topic. Records stay for `retention_ms` after they have been read. A savepoint can be that
    old, and a copy of the job can lag that far, without missing records. The cluster deletes the topic with the job's state,
    unless the job is AT_LEAST_ONCE or one of the job's savepoints may need the topic. If the topic existed before the job,
    neither the topic nor its records are ever deleted."""

    def __init__(
        self, name: str, properties: Mapping[str, Any], publisher_properties: Mapping[str, Any] | None = None, *,
        managed: bool = False, partitions: int = 0, retention_ms: int = 3_600_000,
    ) -> None:
        self.name, self._properties, self._published = name, dict(properties), dict(publisher_properties or {})
        self.managed, self.partitions, self.retention = managed, partitions, retention_ms / 1000

    def source(self) -> TopicSource:
        return TopicSource(self, {name: value for name, value in self._properties.items() if name != COMPRESSION})

    def sink(self, guarantee: DeliveryGuarantee) -> KafkaSink:
        """Returns the sink for the topic. A key always goes to the same partition, whatever partitioner the job was configured
        with.
        """
        given = {name: value for name, value in self._properties.items() if name.startswith(CONNECTION) or name == COMPRESSION}
        if guarantee is DeliveryGuarantee.EXACTLY_ONCE:
            given |= self._published
        sink = KafkaSink(self.name, given | {"partitioner": "murmur2"}, guarantee)
        sink.managed = self.managed
        return sink


class TopicSource(KafkaSource):
    """A source that stops at the end of its topic, once all of the topic's records have been published."""

    ended = False
    parallelism = 1

    def __init__(self, topic: KafkaTopic, properties: Mapping[str, Any]) -> None:
        super().__init__(topic.name, properties, starting_offsets=KafkaOffsetsInitializer.earliest())
        self.topic = topic
        self.created_id = b""  # the id of the topic, if this process created it
        self.recorded_ids: Collection[bytes] | None = None  # the ids of the topics that the job created, once reported

    def discover(self, ask: pb.DiscoverSplits, stopped: threading.Event) -> list[pb.Split] | None:
        if not ask.request_id:  # otherwise this is only a repeated request
            try:
                with closing(TopicClient(self, stopped, ask.operator_uid)) as client:
                    client.prepare(self)
            except Gone:
                return None
        return super().discover(ask, stopped)

    def created_topics(self) -> list[pb.CreatedTopic]:
        return [pb.CreatedTopic(topic=self.topic.name, topic_id=self.created_id)] if self.created_id else []

    def set_created_topics(self, ids: Collection[bytes]) -> None:
        self.recorded_ids = tuple(ids)

    def open(
        self, uid: str, splits: list[pb.Split], checkpoints: bool, stopped: threading.Event, accept_gap: bool = False
    ) -> Reader:
        return TopicReader(self, TopicClient(self, stopped, uid), splits, checkpoints and self.has_group, accept_gap)


class TopicClient(Client):
    """Creates, checks and trims a topic."""

    def prepare(self, source: TopicSource) -> None:
        """Creates the topic if the job manages it, and checks that the topic is suitable for connecting two parts of a job."""
        topic, parallelism = source.topic, source.parallelism
        created = topic.managed and self.ask(self._create, topic, topic.partitions or 4 * parallelism)
        (found,) = self.look_at([topic.name]).values()
        if created:
            source.created_id = found.id or self._wait_for_id(topic.name)  # librdkafka drops the id that CreateTopics returned
        if found.partitions < parallelism:
            self.log.warning(
                "the topic %s between two parts of the job has %d partitions, but %d subtasks read it, so some subtasks have "
                "nothing to do", topic.name, found.partitions, parallelism,
            )
        self._check_config(topic.name)

    def _create(self, topic: KafkaTopic, partitions: int) -> bool:
        """Creates the topic; returns False if the topic already exists."""
        config = {"retention.ms": "-1", "retention.bytes": "-1", "cleanup.policy": "delete"}
        try:
            self.results(self._admin.create_topics([NewTopic(topic.name, partitions, -1, config=config)]))
            self.log.info("created the topic %s between two parts of the job, with %d partitions", topic.name, partitions)
            return True
        except KafkaException as error:
            code = error.args[0].code()
            if code in REFUSED:
                rights = "grant it the permission Create on the topic, or create the topic yourself"
                raise Failure(f"the program may not create the topic {topic.name!r}: {rights}") from None
            if code in WRONG:
                raise Failure(f"create the topic {topic.name!r}: {error.args[0].str()}") from None
            if code != KafkaError.TOPIC_ALREADY_EXISTS:
                raise
            return False

    def _wait_for_id(self, name: str) -> bytes:
        """Returns the id of a topic that is so new that not all brokers know it yet. The id is empty if Kafka reports none."""
        for _ in range(ID_TRIES):
            time.sleep(0.1)
            if found := self._ids([name]).get(name):
                return found
        return b""

    def _check_config(self, name: str) -> None:
        """Rejects a topic whose configuration loses records silently. The check is skipped if the program may not read the
        configuration.
        """
        try:
            (config,) = self.results(self._admin.describe_configs([ConfigResource(ConfigResource.Type.TOPIC, name)])).values()
        except KafkaException as error:
            self.log.debug("the configuration of the topic %s is not known: %s", name, error)
            return
        policy = config["cleanup.policy"].value
        if "compact" in policy:
            raise Failure(
                f"the topic {name!r} is compacted (cleanup.policy={policy}): only the newest record of each key would reach the "
                "next part of the job; set cleanup.policy=delete"
            )

    def delete(self, positions: list[job.Position]) -> None:
        """Deletes the records before the given positions of one topic, without waiting. If the deletion fails, the next call
        deletes those records too.
        """
        name, read_id = positions[0].topic, positions[0].topic_id
        before = [TopicPartition(name, p.partition, p.next_offset) for p in positions if p.next_offset > 0]

        def delete_if_same(described: Any) -> None:
            # Kafka deletes records by topic name, and that name may belong to a different topic by now.
            with self._using:
                if not self._closed and described.exception() is None and topic_id(described.result()) == read_id:
                    for future in self._admin.delete_records(before).values():
                        future.add_done_callback(lambda done: self._refused(done.exception()))

        for answer in self.describe([name] if before else []).values():
            answer.add_done_callback(delete_if_same)

    def _refused(self, error: BaseException | None) -> None:
        if isinstance(error, KafkaException) and error.args[0].code() in REFUSED:
            self.log.warning(
                "cannot delete the records that were read from %s: the program needs the permission Delete on it", self.where
            )


class TopicReader(Reader):
    """Reads the topic to its end, and deletes the records that were read."""

    def __init__(self, source: TopicSource, client: TopicClient, splits: list[pb.Split], commits: bool, accept_gap: bool) -> None:
        self._source, self._looks_after, self._at_end = source, client, False
        self._warned = False
        self._read: deque[tuple[float, list[job.Position]]] = deque()
        super().__init__(client, splits, commits, accept_gap)

    def poll(self, most: int) -> Batch:
        batch = super().poll(most)
        if self._source.ended and not self._at_end and not batch.records:
            self.end()
            self._at_end = True
        return batch

    def commit(self, positions: list[job.Position]) -> None:
        super().commit(positions)
        topic, now, before = self._source.topic, time.monotonic(), None
        if not topic.managed or not positions or self._source.recorded_ids is None:
            return
        if positions[0].topic_id not in self._source.recorded_ids:
            if not self._warned:
                self._looks_after.log.warning(
                    "Holdfast deletes neither the managed topic %s nor its records, because it has no record that this job "
                    "created the topic. If the name is right, limit the topic's size with retention.ms, and delete the topic "
                    "when the job is gone", topic.name,
                )
            self._warned = True
            return
        if not self._read or now - self._read[-1][0] >= topic.retention / STEPS:
            self._read.append((now, positions))
        while self._read and now - self._read[0][0] >= topic.retention:
            _, before = self._read.popleft()
        if before is not None:
            self._looks_after.delete(before)

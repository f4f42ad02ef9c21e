"""Fetches a source's metadata and offsets from a Kafka cluster, and waits while no broker answers."""

from __future__ import annotations

import concurrent.futures
import logging
import re
import threading
import time
from collections import Counter
from collections.abc import Callable, Collection, Container, Iterable, Mapping
from functools import partial
from typing import Any, NamedTuple, Protocol, TypeVar

from confluent_kafka import (
    OFFSET_INVALID,
    Consumer,
    IsolationLevel,
    KafkaError,
    KafkaException,
    TopicCollection,
    TopicPartition,
    libversion,
)
from confluent_kafka.admin import AdminClient, OffsetSpec

from holdfast._proto import error_pb2 as errors
from holdfast._proto import job_pb2 as job
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.reading.positions import Split
from holdfast.errors import Failure

from . import gaps
from .offsets import KafkaOffsetsInitializer
from .outage import RETRY_EVERY, UNKNOWN, Gone, Outage, connect
from .topicids import release_leaked_id, topic_id

T = TypeVar("T")
Futures = dict[Any, concurrent.futures.Future[Any]]

FIRST_PATIENCE = 2.0  # the first request's timeout in seconds; grows to the configured timeouts
LOOK_EVERY = 0.05  # s
CLOSE_PATIENCE = 0.5  # seconds that `close` waits for the answers that are on their way
MISSING_FOR = 5.0  # seconds until an unknown topic counts as missing; brokers learn of new ones slowly
HAS_TOPIC_IDS = libversion()[1] >= 0x02040000  # in older versions, requesting topic ids may crash the process
PERMANENT = (
    KafkaError.TOPIC_AUTHORIZATION_FAILED, KafkaError.GROUP_AUTHORIZATION_FAILED, KafkaError._INVALID_ARG,
    KafkaError.TOPIC_EXCEPTION, KafkaError._UNSUPPORTED_FEATURE,
)
INTERNAL_TOPICS = {"__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata"}


class Offset(NamedTuple):
    """An offset with its leader epoch, which is -1 if unknown."""

    at: int
    epoch: int


class Topic(NamedTuple):
    """The current state of a topic."""

    partitions: int
    id: bytes  # empty: unknown


class Source(Protocol):
    """The part of a source that a Client uses."""

    topics: list[str]
    topic_pattern: str
    properties: dict[str, Any]
    starting_offsets: KafkaOffsetsInitializer | None
    default_offsets: KafkaOffsetsInitializer | None
    bounded: KafkaOffsetsInitializer | None

    @property
    def name(self) -> str: ...

    @property
    def has_group(self) -> bool: ...

    @property
    def reset(self) -> str: ...

    def connection(self, outage: Outage) -> dict[str, Any]: ...

    def config(self, outage: Outage) -> dict[str, Any]: ...


class Client:
    """Sends requests to Kafka. Its methods wait until there is an answer. They raise Gone if the answer is not needed any more,
    and Failure if retrying cannot help."""

    def __init__(self, source: Source, stopped: threading.Event, uid: str) -> None:
        self.source, self.stopped, self.uid = source, stopped, uid
        self.log = logging.getLogger("holdfast.kafka")
        self.where = f"{source.name} on {source.properties['bootstrap.servers']}"
        self.outage = Outage(self.where)
        self.cluster_id = ""
        self._admin = connect(AdminClient, source.connection(self.outage), self.outage, stopped)
        self._patience, self._limit = FIRST_PATIENCE, patience(source.properties)
        self._missing, self._asleep = 0.0, 0
        self.without_group = False  # the group's offsets belong to an earlier job
        self.ends: dict[Split, int] = {}  # high watermarks, as they were last seen
        self._topics: dict[str, Topic] = {}
        self._topic = source.name  # that is asked for
        self._refreshing: set[str] = set()  # topics whose leaders are being requested
        self._using = threading.Condition()  # guards `_refreshing` and `_closed` against the callbacks of librdkafka's thread
        self._closed = False
        self._unanswered: set[concurrent.futures.Future[Any]] = set()

    def close(self) -> None:
        """Destroys the AdminClient in this thread. If the garbage collector did this, the client could be destroyed in one of its
        own callbacks or while Python exits, and would then wait for its thread forever."""
        with self._using:
            self._closed = True
            self._using.wait_for(lambda: not self._refreshing)
        # A destroyed AdminClient never releases an open request, nor anything that its callbacks refer to.
        concurrent.futures.wait(self._unanswered.copy(), CLOSE_PATIENCE)
        if hasattr(self._admin, "__exit__"):  # older versions are destroyed with their last reference
            self._admin.__exit__(None, None, None)
        del self._admin

    def ask(self, question: Callable[..., T], *args: Any) -> T:
        """Repeats a request until it succeeds or fails permanently."""
        self._missing = 0.0
        while not self.stopped.is_set():
            self._admin.poll(0)
            try:
                answer = question(*args)
                self.outage.ended()
                return answer
            except KafkaException as error:
                self.judge(error.args[0])
                self._patience = min(2 * self._patience, self._limit)
            self.stopped.wait(RETRY_EVERY)
        raise Gone

    def judge(self, error: KafkaError) -> None:
        """Raises the error if retrying cannot fix it."""
        if error.code() in UNKNOWN:
            self._missing = self._missing or time.monotonic()
            if time.monotonic() - self._missing > MISSING_FOR:
                raise Failure(
                    f"no topic {self._topic} on {self.source.properties['bootstrap.servers']}; create it, or fix its name or "
                    "bootstrap.servers", errors.ERROR_REASON_SOURCE_NOT_FOUND, topic=self._topic,
                )
        elif error.fatal() or error.code() in PERMANENT:
            raise Failure(f"Kafka refuses {self.where}: {error.str()}")
        else:
            self.outage.failed(error.str())
            self.outage.check()

    def results(self, futures: Futures) -> dict[Any, Any]:
        """Returns the results of an AdminClient as a dict by key. Raises KafkaException if any result is an error."""
        found = {}
        for key, future in futures.items():
            while not future.done():
                if self.stopped.is_set():
                    raise Gone
                self._admin.poll(0)
                concurrent.futures.wait([future], LOOK_EVERY)
            found[key] = future.result()
        return found

    # Topics

    def topics(self) -> dict[str, Topic]:
        """Returns the topics of the source."""
        if not self.source.topic_pattern:
            return self.look_at(self.source.topics)
        pattern = re.compile(self.source.topic_pattern)
        found = self.ask(self._metadata, None)
        counts = {name: len(topic.partitions) for name, topic in found.items() if topic.error is None}
        return self._with_ids({
            name: counts[name] for name in sorted(counts) if pattern.fullmatch(name) and name not in INTERNAL_TOPICS
        })

    def look_at(self, names: Iterable[str]) -> dict[str, Topic]:
        """Returns the metadata of topics that must exist."""
        counts = {}
        for name in names:
            self._topic = name
            counts[name] = self.ask(self._count, name)
        return self._with_ids(counts)

    def _with_ids(self, counts: dict[str, int]) -> dict[str, Topic]:
        ids = self._ids(list(counts))
        self._topics |= {name: Topic(count, ids.get(name, b"")) for name, count in counts.items()}
        return {name: self._topics[name] for name in counts}

    def _metadata(self, topic: str | None) -> dict[str, Any]:
        answer = self._admin.list_topics(topic, self._patience)
        self.cluster_id = answer.cluster_id or ""
        return answer.topics

    def _count(self, topic: str) -> int:
        found = self._metadata(topic)[topic]
        if found.error is not None or not found.partitions:
            raise KafkaException(found.error or KafkaError(KafkaError.UNKNOWN_TOPIC_OR_PART))
        return len(found.partitions)

    def _ids(self, names: list[str]) -> dict[str, bytes]:
        """Returns the ids of topics. Some services have no ids or do not report ids. Positions are then checked only against the
        range of offsets.
        """
        try:
            return {name: topic_id(topic) for name, topic in self.results(self.describe(names)).items()}
        except KafkaException as error:
            self.log.debug("%s: no topic ids: %s", self.where, error)
            return {}

    def describe(self, names: Collection[str], patience: float = 0.0) -> Futures:
        """Requests the descriptions of topics, and returns futures."""
        if not HAS_TOPIC_IDS or not names:
            return {}
        answers = self._admin.describe_topics(TopicCollection(list(names)), request_timeout=patience or self._patience)
        for answer in answers.values():
            answer.add_done_callback(release_leaked_id)
        return self._track(answers)

    def _track(self, answers: Futures) -> Futures:
        """Remembers requests until they are answered."""
        for answer in answers.values():
            self._unanswered.add(answer)
            answer.add_done_callback(self._unanswered.discard)
        return answers

    # Offsets

    def offsets(self, splits: Iterable[pb.Split], spec: OffsetSpec, committed: bool = False) -> dict[Split, Offset]:
        """Returns an offset for each split: the split's first offset, the split's end, or the offset for a time, which may be -1.
        With `committed`, the end is the last offset that the source's isolation level allows the source to read."""
        names = [(split.topic, split.partition) for split in splits]
        return self.ask(self._offsets, names, spec, committed) if names else {}

    def _ends(self, splits: list[pb.Split]) -> dict[Split, Offset]:
        found = self.offsets(splits, OffsetSpec.latest())
        self.ends |= {name: offset.at for name, offset in found.items()}
        return found

    def _offsets(self, names: list[Split], spec: OffsetSpec, committed: bool) -> dict[Split, Offset]:
        found = self.results(self.listed(names, spec, committed))
        if any(answer.offset == OFFSET_INVALID for answer in found.values()):
            raise KafkaException(KafkaError(KafkaError._TIMED_OUT))  # the AdminClient reports no error for this
        return {name: Offset(a.offset, -1 if a.leader_epoch is None else a.leader_epoch) for name, a in found.items()}

    def listed(self, names: Iterable[Split], spec: OffsetSpec, committed: bool = False, patience: float = 0.0) -> Futures:
        """Like `offsets`, but returns futures."""
        isolated = committed and self.source.properties["isolation.level"] == "read_committed"
        answers = self._admin.list_offsets(
            {TopicPartition(*name): spec for name in names}, request_timeout=patience or self._patience,
            isolation_level=IsolationLevel.READ_COMMITTED if isolated else IsolationLevel.READ_UNCOMMITTED,
        )
        for partition, answer in answers.items():
            answer.add_done_callback(partial(self._listed, partition.topic))
        return self._track({(p.topic, p.partition): answer for p, answer in answers.items()})

    def _listed(self, topic: str, answer: concurrent.futures.Future[Any]) -> None:
        """An AdminClient keeps using its cached leaders and epochs, whatever errors the brokers return. After an election, the
        client would fail for a quarter of an hour. Requesting the topic's metadata makes the client learn the new leaders."""
        failed = answer.exception() is not None or answer.result().offset == OFFSET_INVALID
        with self._using:
            if failed and topic not in self._refreshing and not (self.stopped.is_set() or self._closed):
                threading.Thread(target=self._refresh, args=(topic,), name="holdfast-metadata", daemon=True).start()
                self._refreshing.add(topic)

    def _refresh(self, topic: str) -> None:
        try:
            self._admin.list_topics(topic, FIRST_PATIENCE)
        except KafkaException as error:
            self.log.debug("%s: no metadata: %s", self.where, error)
        finally:
            with self._using:
                self._refreshing.discard(topic)
                self._using.notify_all()

    def _committed(self, splits: list[pb.Split]) -> dict[Split, Offset]:
        """Returns the group's committed offsets, for the partitions that have one. It avoids the AdminClient, which would crash
        if the coordinator has moved.
        """
        config = self.source.config(self.outage)
        if self._asleep > 1:
            # If a coordinator is asked for offsets that no transaction is about to change, the coordinator may wait forever for a
            # write to its own partition (stateserver/connector/kafka/DESIGN.md).
            config["isolation.level"] = "read_uncommitted"
        consumer = connect(Consumer, config, self.outage, self.stopped)
        wanted = [TopicPartition(split.topic, split.partition) for split in splits]
        try:
            found = consumer.committed(wanted, timeout=self._patience)
        except KafkaException as error:
            if error.args[0].code() == KafkaError.GROUP_ID_NOT_FOUND:
                return {}  # an unused group has committed nothing
            self._asleep += error.args[0].code() in (KafkaError.NOT_COORDINATOR, KafkaError._TIMED_OUT)
            raise
        finally:
            consumer.close()
        for partition in found:
            if partition.error is not None:
                raise KafkaException(partition.error)
        return {(p.topic, p.partition): Offset(p.offset, -1 if p.leader_epoch is None else p.leader_epoch) for p in found}

    def _counts(self, wanted: KafkaOffsetsInitializer) -> bool:
        """Reports whether the group's committed offsets determine where this job begins."""
        return not self.without_group or wanted.reset == "none"

    def _asked(self, splits: list[pb.Split], wanted: KafkaOffsetsInitializer) -> dict[Split, Offset]:
        """Fetches the offsets that cannot be derived from the bounds of a partition."""
        found: dict[Split, Offset] = {}
        if wanted.mode == "timestamp":
            found = self.offsets(splits, OffsetSpec.for_timestamp(wanted.millis))
        elif wanted.mode in ("group-offsets", "specific-offsets") and self.source.has_group and self._counts(wanted):
            found = self.ask(self._committed, splits)
        found = {name: offset for name, offset in found.items() if offset.at >= 0}
        return found | {name: Offset(at, -1) for name, at in wanted.named.items()}

    def find(self, splits: list[pb.Split], to: job.SeekTarget) -> list[pb.Split]:
        """Returns the splits that a user's seek moves, with their new start offsets."""
        kind = to.WhichOneof("to")
        wanted = {"earliest": KafkaOffsetsInitializer.earliest(), "time_ms": KafkaOffsetsInitializer.timestamp(to.time_ms)}.get(
            kind or "", KafkaOffsetsInitializer.latest()
        )
        if kind == "offsets":
            named = {(p.topic, p.partition): p.next_offset for p in to.offsets.positions}
            splits = [split for split in splits if (split.topic, split.partition) in named]
            if len(splits) < len(named):
                raise Failure(f"the source reads {self.source.name}, but some of the partitions to move do not belong to it")
            wanted = KafkaOffsetsInitializer.offsets(named)
        self.set_starts(splits, wanted=wanted)
        return splits

    def start_new(self, splits: list[pb.Split], known_topics: Container[str]) -> None:
        """Sets the start offsets of splits that were discovered later. A new topic starts at its first offsets. A new partition
        of a known topic starts at 0, so that its deleted records are a gap."""
        self.set_starts([split for split in splits if split.topic not in known_topics], at_first=True)
        for split in splits:
            if split.topic in known_topics:
                self._start(split, Offset(0, -1))

    def set_starts(
        self, splits: list[pb.Split], at_first: bool = False, wanted: KafkaOffsetsInitializer | None = None, at_end: bool = False
    ) -> None:
        """Sets the start offsets of splits to the offsets in `wanted`, to the first offsets of the splits, or to their ends."""
        if not splits:
            return
        seeks = wanted is not None
        wanted = wanted or self.source.starting_offsets or self.source.default_offsets
        wanted = wanted or KafkaOffsetsInitializer.committed_offsets(self.source.reset)
        if at_first:
            wanted = KafkaOffsetsInitializer.earliest()
        elif at_end:
            wanted = KafkaOffsetsInitializer.latest()
        asked, firsts = self._asked(splits, wanted), self.offsets(splits, OffsetSpec.earliest())
        if asked and wanted.mode == "group-offsets":
            self.log.info("source %s begins where its group %s has committed", self.uid, self.source.properties["group.id"])
        ends, lasts = self._ends(splits), self.offsets(splits, OffsetSpec.latest(), True)
        skipped: Counter[str] = Counter()  # by auto.offset.reset
        passed: Counter[str] = Counter()  # by a start that the program or its group has chosen
        for split in splits:
            name = split.topic, split.partition
            low, high = firsts[name].at, ends[name].at
            there = name in asked and low <= asked[name].at <= high
            if name in wanted.named and not there:
                wrong = f"{split.topic}[{split.partition}] cannot start at {asked[name].at}"
                raise Failure(f"{wrong}: it has offsets {low} to {high}")
            if not there and wanted.mode == "group-offsets" and wanted.reset == "none":
                raise Failure(f"{split.topic}[{split.partition}] has no committed offset in range, and auto.offset.reset is none")
            first = wanted.mode in ("earliest-offset", "specific-offsets") or wanted.reset == "earliest"
            self._start(split, asked[name] if there else firsts[name] if first else lasts[name])
            if at_end or (wanted.mode == "group-offsets" and not there and not first):
                skipped[split.topic] += lasts[name].at - low
            elif not seeks:
                passed[split.topic] += split.start_offset - low
        for topic, count in (+passed).items():
            self.log.info("source %s skips %d existing records of %s, which precede its starting offsets", self.uid, count, topic)
        for topic, count in skipped.items():
            if count and at_end:
                self.log.warning(
                    "source %s continues at the end of %s, because the job has run without checkpoints: of the %d records "
                    "before that end, those that it had not read are lost (`holdfast run --fresh` reads them all, without the "
                    "state)", self.uid, topic, count,
                )
            elif count:
                self.log.warning(
                    "source %s starts at the end of %s: %d records before it are not read "
                    "(auto.offset.reset=earliest reads them)", self.uid, topic, count,
                )

    def _start(self, split: pb.Split, offset: Offset) -> None:
        """Starts a split at an offset of the current topic."""
        split.start_offset, split.topic_id, split.cluster_id = offset.at, self._topics[split.topic].id, self.cluster_id
        split.ClearField("leader_epoch")
        if offset.epoch >= 0:
            split.leader_epoch = offset.epoch

    def set_stops(self, splits: list[pb.Split]) -> None:
        """Sets the stop offsets of a bounded source's splits."""
        wanted = self.source.bounded
        if wanted is None:
            return
        named = {name: Offset(at, -1) for name, at in wanted.named.items()}  # the group's offsets say nothing about the end
        asked = named if wanted.mode == "specific-offsets" else self._asked(splits, wanted)
        lasts = self.offsets(splits, OffsetSpec.latest(), True)
        for split in splits:
            name = split.topic, split.partition
            if name not in asked and wanted.mode == "group-offsets":
                raise Failure(f"{split.topic}[{split.partition}] is to be read up to the group's offset, but the group has none")
            split.stop_offset = asked.get(name, lasts[name]).at

    def compare(self, splits: list[pb.Split], accept_gap: bool = False) -> None:
        """Checks that the records at and after the start offsets still exist. Raises an error for a gap. If the gap was accepted,
        starts the split after the gap instead."""
        topics = self.look_at(dict.fromkeys(split.topic for split in splits))
        there = [split for split in splits if split.partition < topics[split.topic].partitions]
        firsts, ends = self.offsets(there, OffsetSpec.earliest()), self._ends(there)
        missing = []
        for split in splits:
            name, found = (split.topic, split.partition), topics[split.topic]
            log = gaps.Log(found.id, self.cluster_id, False)
            if name in ends:
                log = gaps.Log(found.id, self.cluster_id, True, firsts[name].at, ends[name].at)
            if gap := gaps.find(split, log):
                missing.append((split, gap))
            else:
                split.topic_id, split.cluster_id = found.id or split.topic_id, self.cluster_id or split.cluster_id
        self.pass_over(missing, accept_gap)
        named = self.source.bounded.named if self.source.bounded is not None else {}
        for split, _ in missing:  # the log may have shrunk; an offset that the program names is awaited
            name = split.topic, split.partition
            if split.HasField("stop_offset") and name in ends and name not in named:
                split.stop_offset = min(split.stop_offset, ends[name].at)

    def pass_over(self, missing: list[tuple[pb.Split, gaps.Gap]], accepted: bool) -> None:
        """Raises an error for the splits' gaps. If a user has accepted the gaps, starts each split after its gap instead."""
        if missing and not accepted:
            raise gaps.failure(*missing[0], len(missing) - 1)
        for split, gap in missing:
            self.log.warning("the gap is accepted: %s", gaps.failure(split, gap))
            self._start(split, Offset(gap.first, -1))


def patience(properties: Mapping[str, Any]) -> float:
    """Returns the timeout of a request, in seconds."""
    for name in ("default.api.timeout.ms", "socket.timeout.ms", "request.timeout.ms"):
        if str(properties.get(name, "")).isdecimal():
            return max(int(properties[name]) / 1000, 0.01)
    return 60.0

"""A Kafka topic that connects two parts of a job. internal/engine/DESIGN.md, "Through a topic", describes the topic's records."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast.connectors.kafka.sink import DeliveryGuarantee, KafkaSink
from holdfast.engine.chain.graph import Graph, Input, Node, crossing, sources
from holdfast.engine.chain.operators import Operator
from holdfast.engine.chain.stages import Columns, Stage
from holdfast.engine.chain.task import Task
from holdfast.engine.edgecodec.crossing import Crossing
from holdfast.engine.statecodec.keys import Keys
from holdfast.engine.transport.sinks import MOST_AHEAD, Output, ProducerRecord
from holdfast.errors import JobProgramError, StateError, TooLargeError
from holdfast.functions import RuntimeContext
from holdfast.schemas import NO_VALUE, WithGaps
from holdfast.watermarks import WatermarkStrategy

from .throughtopic import KafkaTopic, TopicSource

VALUE = b"\x02"  # the first byte; 1 means null, which Python never writes
JOB_SIZE, CUT_SIZE, DIGITS = 12, 8, 8
MAX_ORIGINS = 500  # how many earlier jobs are remembered, whose records may be unread in a topic
SERVERS = "bootstrap.servers"
REVISION, TIME = "__holdfast.revision", "__holdfast.timestamp"
"""Two record headers. The first marks a record that derives from a revised result. The second carries a time that Kafka would
refuse as a timestamp, or that is old.
"""
OLD_AFTER = 60_000  # the age in ms from which a record gets the time of writing, because a topic's retention counts from that


class ThroughSink:
    """The sink that writes the topic. Its guarantee is known only once the job is complete."""

    def __init__(self, env: Any, topic: KafkaTopic, source: str) -> None:
        self._env, self.topic, self.source = env, topic, source

    def _sink(self) -> KafkaSink:
        twice = self._env.checkpoint_config.mode == job.CHECKPOINT_MODE_AT_LEAST_ONCE
        return self.topic.sink(DeliveryGuarantee.AT_LEAST_ONCE if twice else DeliveryGuarantee.EXACTLY_ONCE)

    def spec(self) -> job.SinkSpec:
        if not self._env.checkpoint_config.interval_ms:
            raise JobProgramError(
                f"records pass through the topic {self.topic.name!r} with checkpoints, and the job has none; enable them "
                "(enable_checkpointing, execution.checkpointing.interval)"
            )
        return self._sink().spec()

    def login(self) -> job.Login:
        return self._sink().login()

    def output(self, uid: str, serialize: Callable[[Any], Any]) -> Output:
        return self._sink().output(uid, serialize)


class Lineage:
    """Tracks the jobs whose records belong to this job: this job itself, and its ancestors, which are the jobs whose snapshots it
    descends from. An ancestor's records count only up to the cut of that ancestor's snapshot.
    """

    def __init__(self, job_id: str = "") -> None:
        self.job = f"{job_id[:JOB_SIZE]:<{JOB_SIZE}}"
        self._before: dict[bytes, int] = {}
        self._own = VALUE + self.job.encode()

    def open(self, context: RuntimeContext) -> None:
        self._state = context.get_broadcast_state("origins", str, int)
        entries, number, self._key = self._state.items(), 0, ""
        for key, cut in entries:
            number, name = int(key[:DIGITS]), key[DIGITS:]
            if name == self.job:
                self._key = key
            else:
                self._before[name.encode()] = cut
        self._key = self._key or f"{number + 1:0{DIGITS}}{self.job}"
        others = [key for key, _ in entries if key != self._key]
        for key in others[: max(0, len(others) - MAX_ORIGINS)]:
            self._state.remove(key)

    def snapshot_state(self, checkpoint: int) -> None:
        if checkpoint:  # 0 is the end of the source
            self._state.put(self._key, checkpoint)

    def has(self, value: bytes | None) -> bool:
        """Reports whether a record belongs to this job."""
        if value is not None and value.startswith(self._own):
            return True
        if value is None or len(value) < 1 + JOB_SIZE + CUT_SIZE or value[:1] != VALUE:
            raise StateError("another producer has written this record to the topic: give `through` a topic of its own")
        name, after = value[1 : 1 + JOB_SIZE], value[1 + JOB_SIZE : 1 + JOB_SIZE + CUT_SIZE]
        return int.from_bytes(after, "big") < self._before.get(name, 0)


class Passing:
    """Converts each value into a record. This object is registered as one of the task's functions in order to be notified of each
    cut.
    """

    def __init__(self, task: Task, stage: Stage, given: Input, codec: Crossing) -> None:
        self._task, self._stage, self._selector, self._codec = task, stage, given.selector, codec
        self._keys, self._most = Keys(), task.published.limits.key_bytes
        self._keys.declare(given.key_class)
        self.snapshot_state(task.completed)

    def snapshot_state(self, checkpoint: int) -> None:
        if checkpoint or not hasattr(self, "_origin"):
            name = f"{self._task.job[:JOB_SIZE]:<{JOB_SIZE}}".encode()
            self._origin = VALUE + name + checkpoint.to_bytes(CUT_SIZE, "big")

    def __call__(self, value: Any) -> ProducerRecord:
        (size,), key = self._keys.pack([self._keys.one(self._selector(value))])  # type: ignore[misc]
        if size > self._most:
            raise TooLargeError(f"a key has {size} bytes, but at most {self._most} are allowed")
        _, cell = self._codec.pack([self._codec.hold(value)])
        timestamp, given = self._task.time_and_headers()
        headers = [header for header in given if header[0] not in (REVISION, TIME)]
        if self._task.revised():
            headers.append((REVISION, b""))
        if timestamp is not None:
            now = time.time_ns() // 1_000_000
            if not now - OLD_AFTER <= timestamp <= now + MOST_AHEAD:
                headers.append((TIME, b"%d" % timestamp))
                timestamp = now
        return ProducerRecord(self._origin + cell, key, headers=headers, timestamp=timestamp)


def through(env: Graph, given: Input, without_keys: list[Input], topic: KafkaTopic) -> Node:
    """Adds the sink and the source of a topic. Returns the source."""
    if not isinstance(topic, KafkaTopic):
        raise JobProgramError(f"through needs a KafkaTopic, but got {type(topic).__name__}")
    uid = env.free_uid(f"{given.node.uid}-through")
    sink = ThroughSink(env, topic, uid)
    writes = env.add(Node(env.free_uid(f"{uid}-sink"), f"Sink: {topic.name}", sink=sink))
    writes.read(without_keys)

    def build(task: Task, _: Input, behind: Stage | None) -> Any:
        if writes not in task.made:
            stage = behind or Stage(Operator(writes.uid, False, task), None, None)
            passing = Passing(task, stage, given, crossing(given))
            task.functions.append((Operator(writes.uid, False, task), passing))
            task.made[writes] = sink.output(writes.uid, passing)
            task.outputs.append(task.made[writes])
            if behind is None:
                stage.call = task.made[writes].put
                task.stages.append(stage)
            if writes.uid in task.published.ids:
                stage.publishes()
            task.made[writes, "stage"] = stage
        return task.made[writes].put if behind is not None else task.made[writes, "stage"].collect

    writes.build = build
    reads = env.add(Node(uid, f"Source: {topic.name}", source=topic.source(), function=Lineage()))
    reads.type, reads.follows = given.node.type, writes

    def enter(task: Task) -> None:
        _, lineage = task.operator(uid, False, Lineage(task.job))
        reader = Arriving(task, lineage, crossing(given), reads.connect(task, None))
        task.deserialize, task.head = reader.deserialize, reader.take

    reads.enter = enter
    return reads


class Arriving:
    """Converts records back into values."""

    def __init__(self, task: Task, lineage: Lineage, codec: Crossing, take: Columns) -> None:
        self._task, self._lineage, self._codec, self._take = task, lineage, codec, take

    def deserialize(self, records: list[Any]) -> list[Any]:
        cells = [record.value() for record in records]
        mine = list(map(self._lineage.has, cells))
        cells = [cell[1 + JOB_SIZE + CUT_SIZE :] for cell, own in zip(cells, mine) if own]
        values = self._codec.give_all(self._codec.unpack(list(map(len, cells)), b"".join(cells))) if cells else []
        if len(values) < len(records):
            left = iter(values)
            values = WithGaps([next(left) if own else NO_VALUE for own in mine])
        return values

    def take(self, values: list[Any], records: Sequence[int]) -> None:
        if self._task.event_time:
            self._read_headers(records)
        self._take(values, records)

    def _read_headers(self, records: Sequence[int]) -> None:
        batch, origins = self._task.batch, self._task.origins
        for record in records:
            for name, value in batch[record].headers() or ():
                if name == REVISION:
                    origins.mark_revision(record)
                elif name == TIME:
                    origins.set_time(record, int(value))


class Ends:
    """Detects when the part of a job that writes a topic has ended, so that the parts that read the topic can end too."""

    def __init__(self, nodes: Iterable[Node]) -> None:
        self._sources = {node.uid: node.source for node in nodes if isinstance(node.source, TopicSource)}
        self._sinks = [node for node in nodes if isinstance(node.sink, ThroughSink)]
        self._job = ""

    def __call__(self, description: job.JobDescription) -> bool:
        """Examines the job's description. Returns True if a part of the job is about to end."""
        soon = False
        if self._job != description.summary.job_id:  # the parts that ended belonged to an earlier generation
            self._job = description.summary.job_id
            for source in self._sources.values():
                source.ended = False
        for node in self._sinks:
            before = _before(node, set())
            done = [task.status == job.SUBTASK_STATUS_FINISHED for task in description.subtasks if task.operator_uid in before]
            left = not all(done) or any(sink.units for sink in description.sinks if sink.operator_uid == node.uid)
            soon = soon or any(done) and left
            if done and not left:
                self._sources[node.sink.source].ended = True
        return soon


def _before(node: Node, found: set[str]) -> set[str]:
    """Returns the uids of an operator and of all operators upstream."""
    if node.uid not in found:
        found.add(node.uid)
        for given in node.inputs:
            _before(given.node, found)
    return found


def strategies(nodes: Iterable[Node], interval_ms: int) -> dict[str, WatermarkStrategy]:
    """Returns the watermark strategies of a job's sources. The source of a topic that connects two parts takes its event time
    from the topic's writer. A cluster before version 7 uses record timestamps instead. For such a cluster, the strategy allows
    the upstream out-of-orderness plus two checkpoint intervals, because several writers add disorder."""
    nodes = list(nodes)
    found = {node.uid: node.watermarks or WatermarkStrategy() for node in nodes if node.source is not None}
    for node in nodes:
        if isinstance(node.sink, ThroughSink):
            before = max((found[uid] for uid in sources(node)), key=lambda strategy: strategy.max_out_of_orderness)
            delay = before.max_out_of_orderness + 2 * timedelta(milliseconds=interval_ms)
            found[node.sink.source] = replace(
                before, max_out_of_orderness=delay, timestamp_assigner=None, alignment=None, _follows=node.uid
            )
    return found


def align(nodes: Iterable[Node], parallelism: int) -> None:
    """Sets the parallelism on both sides of a topic. The topic is written with the parallelism of the previous operator, and read
    with the parallelism of the next operator.
    """
    for node in nodes:
        if isinstance(node.sink, ThroughSink):
            node.parallelism = node.inputs[0].node.parallelism
        elif node.enter is not None:
            node.parallelism = next((behind.parallelism for behind, _ in node.consumers if behind.parallelism), 0)
            node.source.parallelism = node.parallelism or parallelism


def check_topics(nodes: Iterable[Node], operators: Iterable[job.Operator]) -> None:
    """Rejects a topic that connects two parts of the job if another of the job's operators reads or writes that topic."""
    found = {operator.uid: operator for operator in operators}
    for node in nodes:
        if not isinstance(sink := node.sink, ThroughSink):
            continue
        name, servers = sink.topic.name, found[node.uid].sink.properties[SERVERS]
        for uid, operator in found.items():
            pattern = operator.source.topic_pattern
            named = name in operator.source.topics or bool(pattern) and re.fullmatch(pattern, name) is not None
            read = uid != sink.source and named and operator.source.properties.get(SERVERS) == servers
            written = uid != node.uid and name in operator.sink.topics and operator.sink.properties.get(SERVERS) == servers
            if read or written:
                raise JobProgramError(
                    f"`through` sends records through the topic {name!r}, which operator {uid!r} uses as well; give it a topic "
                    "of its own"
                )

"""Sources that nodes read for the program: their place in the graph, and the stream that runs them (docs/simple-mode.md, S18)."""

from __future__ import annotations

import logging
import queue
import threading
import time
from collections.abc import Iterable, Sequence
from typing import Any

import grpc

from ._proto import job_pb2 as job
from ._proto import simple_pb2 as simple
from .crossing import Typed
from .errors import EXIT_REFUSED, Details, JobProgramError, StatusError
from .fromnodes import Records
from .graph import Graph, Input, Node, source_nodes
from .nodes import Nodes
from .offsets import KafkaOffsetsInitializer
from .session import LOG_EVERY, MAX_BACKOFF, MIN_BACKOFF
from .version import __version__

RUN = "/holdfast.simple.v1.SimpleService/Run"
FIRST_HEARTBEAT, STOP_WITHIN = 10.0, 2.0  # s that a stream may be silent at first, and that End is waited for after Stop
LEVELS = {"WARN": logging.WARNING, "ERROR": logging.ERROR}

log = logging.getLogger("holdfast")


def is_on_nodes(node: Node) -> bool:
    return bool(getattr(node.source, "on_nodes", False))


def take_records(env: Graph, source: Node, reading: Typed) -> Node:
    """Adds the operator that takes the records of a source on the nodes, and deserializes them. `settle` names it."""
    node = env.add(Node("", "Map: ", starts_chain=True))
    node.read([Input(source, crossing=reading)])
    node.build = lambda task, given, behind: node.connect(task, None)
    return node


def settle(nodes: Sequence[Node], dead_letters: bool) -> None:
    """Lets these operators follow what the program has said of their sources, and refuses what needs a source in this process."""
    for node in nodes:
        if any(given.partitioning == job.PARTITIONING_CO_PARTITIONED for given in node.inputs):
            for source in filter(is_on_nodes, source_nodes(node)):
                _refuse(source, f"operator {node.uid!r} cannot be in its chain, as key_by_co_partitioned needs: use key_by")
    for source in filter(is_on_nodes, nodes):
        ((taker, _),) = source.consumers
        taker.uid, taker.name = f"{source.uid}-records", f"Map: {source.uid}-records"
        taker.parallelism, taker.ends_chain, taker.errors = source.parallelism, source.ends_chain, source.errors
        if source.watermarks is not None and source.watermarks.timestamp_assigner is not None:
            _refuse(source, "they cannot call a timestamp assigner: use the timestamps of the records")
        if source.is_table:
            _refuse(source, "so it cannot be the table of a join: use another join")
        if dead_letters and any(str(value).startswith("${") for value in source.source.properties.values()):
            why = "without which the program cannot read a dead letter"
            _refuse(source, f"refers to a secret of theirs, {why}: skip records that fail")


def _refuse(source: Node, why: str) -> None:
    raise JobProgramError(f"the source {source.uid!r} runs on the nodes, and {why}; or leave on_nodes out")


def steps(nodes: Iterable[Node]) -> list[simple.Step]:
    """What a node is told of these sources."""
    found = []
    for node in filter(is_on_nodes, nodes):
        source, whole = node.source, isinstance(node.consumers[0][1].crossing, Records)
        read = simple.KafkaSource(
            topics=source.topics, topic_pattern=source.topic_pattern, properties=source.properties,
            start=_offsets(source.starting_offsets), stop=_offsets(source.bounded), with_keys=whole, with_headers=whole,
        )
        found.append(simple.Step(uid=node.uid, kafka_source=read))
    return found


def _offsets(given: KafkaOffsetsInitializer | None) -> simple.Offsets | None:
    if given is None:
        return None
    named = [simple.PartitionOffset(topic=topic, partition=n, offset=at) for (topic, n), at in sorted(given.named.items())]
    return simple.Offsets(mode=given.mode, reset_strategy=given.reset, timestamp=given.millis, offsets=named)


def plan(sources: Sequence[simple.Step], submitted: job.SubmitResponse, process: str) -> simple.Plan:
    """That for one generation of the job. A node has a slot for each subtask of the sources."""
    uids = {step.uid for step in sources}
    slots = sum(operator.parallelism for operator in submitted.spec.operators if operator.uid in uids)
    return simple.Plan(
        job_name=submitted.spec.name, steps=sources, client=f"holdfast-python {__version__}",
        environment={"HOLDFAST_PROCESS_ID": process}, submitted=simple.SubmittedJob(job_id=submitted.job_id, slots=slots),
    )


class Sources(threading.Thread):
    """Lets one node after the other run a plan, until `stop`, or until the job has no more use for it: the slots hear that, too.
    Where a node refuses it, `fatal` says why, and `failed` is set."""

    def __init__(self, nodes: Nodes, plan: simple.Plan, failed: threading.Event) -> None:
        super().__init__(name="holdfast-sources", daemon=True)
        self._nodes, self._plan, self._failed = nodes, plan, failed
        self._stopped = threading.Event()
        self._up: queue.SimpleQueue[simple.RunRequest | None] = queue.SimpleQueue()
        self.fatal: StatusError | None = None

    def stop(self) -> None:
        self._stopped.set()
        self._up.put(simple.RunRequest(stop=simple.Stop()))
        self.join(STOP_WITHIN)

    def run(self) -> None:
        try:
            self._run()
        except StatusError as error:
            self.fatal = error
            self._failed.set()

    def _run(self) -> None:
        # Where the first slot is, the records need not go from node to node.
        at, failures, logged = self._nodes.home(self._plan.environment["HOLDFAST_PROCESS_ID"]), 0, -LOG_EVERY
        while not self._stopped.is_set():
            known, began = self._nodes.known, time.monotonic()
            address, at = known[at % len(known)], at + 1
            try:
                if end := self._run_at(address):
                    return _raise_end(end)
                why = "the node has ended the stream"
            except grpc.RpcError as error:
                why = _why(Details(error), address)
            except (OSError, JobProgramError) as error:  # files of TLS, while they are rotated
                why = str(error)
            if time.monotonic() - logged > LOG_EVERY and not self._stopped.is_set():
                logged = time.monotonic()
                log.warning("no stream for the sources on the nodes at %s, trying again: %s", address, why)
            failures = 1 if time.monotonic() - began > MAX_BACKOFF else failures + 1
            if failures % len(known) == 0:
                self._stopped.wait(min(MIN_BACKOFF * 2 ** min(failures // len(known) - 1, 10), MAX_BACKOFF))

    def _run_at(self, address: str) -> simple.End | None:
        """One stream."""
        up: queue.SimpleQueue[simple.RunRequest | None] = queue.SimpleQueue()
        up.put(simple.RunRequest(plan=self._plan))
        self._up = up
        if self._stopped.is_set():  # Stop went to the queue before
            return None
        with self._nodes.connect(address) as channel:
            run: Any = channel.stream_stream(RUN, simple.RunRequest.SerializeToString, simple.RunResponse.FromString)
            call = run(iter(up.get, None))
            silent = _timer(FIRST_HEARTBEAT, call.cancel)
            try:
                for message in call:
                    if message.HasField("end"):
                        return message.end  # type: ignore[no-any-return]
                    if message.HasField("heartbeat"):
                        silent.cancel()
                        silent = _timer(message.heartbeat.timeout_ms / 1000, call.cancel)
                        self._plan.ticket = message.heartbeat.ticket
                        self._nodes.add(list(message.heartbeat.addresses))
                        up.put(simple.RunRequest(heartbeat=simple.Heartbeat()))
                    if message.HasField("log"):
                        log.log(LEVELS.get(message.log.level, logging.INFO), "node %s: %s", address, message.log.text)
            finally:
                silent.cancel()
                up.put(None)
                call.cancel()
        return None


def _timer(seconds: float, call: Any) -> threading.Timer:
    timer = threading.Timer(seconds, call)
    timer.daemon = True
    timer.start()
    return timer


def _why(details: Details, address: str) -> str:
    """What broke a stream. Raises what would end the next one, too."""
    final = {"outcome": "final"}
    if details.code == grpc.StatusCode.UNIMPLEMENTED:
        raise StatusError("VERSION_NOT_SUPPORTED", f"the node at {address} runs a release that cannot run sources", final, True)
    if details.code in (grpc.StatusCode.UNAUTHENTICATED, grpc.StatusCode.PERMISSION_DENIED):
        raise StatusError(details.reason or details.code.name, details.message, details.metadata | final, True)
    return details.message


def _raise_end(end: simple.End) -> None:
    """Raises all but the end of the job or of its generation, and that after Stop."""
    if end.exit_status and not end.job_status and end.reason not in ("SUPERSEDED", "STOPPED"):
        raise StatusError(end.reason, end.message, {"outcome": "final"} if end.exit_status == EXIT_REFUSED else {}, True)

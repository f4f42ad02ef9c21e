"""A job's policies for failed records, and the sinks of its dead letters (docs/guides/failed-records.md)."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from itertools import chain
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast.connectors.kafka.sink import DeliveryGuarantee, KafkaSink
from holdfast.connectors.kafka.source import KafkaSource
from holdfast.connectors.sourceplan import is_on_nodes
from holdfast.engine.chain.graph import Input, Node, fan_out_before, heads, source_nodes, sources
from holdfast.engine.chain.task import Task
from holdfast.engine.records.failures import Bounds, Letters, Policy, Tolerance
from holdfast.errors import JobProgramError
from holdfast.policies import RecordErrors, Retry

from .deadletters import DeadLetters

CONNECTION = (
    "bootstrap.servers", "client.", "security.", "sasl.", "ssl.", "https.", "enable.ssl.", "enable.sasl.", "oauth", "socket.",
    "broker.",
)
"""The prefixes of the properties that a dead-letter producer inherits from the Kafka source."""
LETTER_BYTES = "10000000"
"""The size limit of the nodes' producer. A dead letter is larger than its record, and only the topic's own limit should apply."""


class Policies:
    """The policy of a job and those of its operators."""

    def __init__(self, nodes: Iterable[Node], errors: RecordErrors, retry: Retry, bounds: Bounds) -> None:
        """`retry` holds the default times for policies that set none."""
        self._nodes, self._bounds = list(nodes), bounds
        self._errors = errors._replace(retry=errors.retry.over(retry))
        self._own = {node.uid: node.errors._replace(retry=node.errors.retry.over(retry)) for node in self._nodes if node.errors}
        self._of_chains: dict[str, dict[str, Node]] = {}  # sinks, keyed by a chain's first operator and then by source
        self._of_operators: dict[str, list[Node]] = {}  # sinks, one for each chain in which code of the operator runs

    def sends_letters(self) -> bool:
        return any(errors.action == "dead-letter" for errors in (self._errors, *self._own.values()))

    def plan_sinks(self, parallelism: int, guarantee: DeliveryGuarantee) -> list[Node]:
        """Returns the operators that write dead letters. `guarantee` is the job's."""
        first = heads(self._nodes, parallelism)
        if self._errors.action == "dead-letter":
            sinks = {node.uid: sink_of(self._errors, node.source, guarantee) for node in self._nodes if node.source}
            self._of_chains = {node.uid: _of_chain(node, sinks) for node in first if node.sink is None and _runs_here(node)}
        for node in self._nodes:
            if node.errors is not None and node.errors.action == "dead-letter" and _runs_here(node):
                self._of_operators[node.uid] = _of_operator(node, node in first, guarantee)
        of_chains = chain.from_iterable(of.values() for of in self._of_chains.values())
        return list(dict.fromkeys(chain(of_chains, *self._of_operators.values())))

    def apply(self, task: Task, job_name: str, letters: Callable[[str], Letters] | None = None) -> None:
        """Sets the policies of a complete chain. `letters` replaces the sinks, and is keyed by operator uid or by "" for the job.
        """
        default = self._policy(self._errors, lambda: letters("") if letters else self._letters_of_chain(task, job_name))
        own = {
            uid: self._policy(errors, lambda: letters(uid) if letters else self._letters_of(uid, task, job_name))  # noqa: B023
            for uid, errors in self._own.items() if uid in task.totals or any(uid == edge for edge, _ in task.leaving)
        }
        if any(policy.errors.action != "fail" for policy in (default, *own.values())):
            task.tolerate(Tolerance(self._bounds, default.letters, job_name, default.errors, own))

    def _policy(self, errors: RecordErrors, letters: Callable[[], Letters | None]) -> Policy:
        if errors.action != "dead-letter":
            return Policy(errors)
        found = letters()
        return Policy(RecordErrors("fail")) if found is None else Policy(errors, found)

    def _letters_of_chain(self, task: Task, job_name: str) -> Letters | None:
        return self._letters(self._of_chains.get(task.uid, {}), task, job_name)

    def _letters_of(self, uid: str, task: Task, job_name: str) -> Letters | None:
        here = [sink for sink in self._of_operators.get(uid, ()) if sink.inputs[0].node.uid in task.totals]
        return self._letters({source: sink for sink in here[:1] for source in sources(sink)}, task, job_name)

    def _letters(self, sinks: dict[str, Node], task: Task, job_name: str) -> Letters | None:
        if not sinks:
            return None
        read = {node.uid: node.source for node in self._nodes if node.source}
        head = next(node for node in self._nodes if node.uid == task.uid)
        for_replay = {"reading": task.reading, "fan-out": fan_out_before(head)}
        return DeadLetters({source: (sink.uid, sink.sink) for source, sink in sinks.items()}, read, job_name, for_replay)


def _runs_here(node: Node) -> bool:
    return not is_on_nodes(node) and node.built_in is None and not node.declares_sql()


def _sink_node(uid: str, beside: Node, sink: KafkaSink) -> Node:
    """Returns a sink in the chain of an operator."""
    return Node(uid, f"Sink: {uid}", [Input(beside)], parallelism=beside.parallelism, sink=sink, takes_letters=True)


def _of_chain(head: Node, sinks: dict[str, KafkaSink]) -> dict[str, Node]:
    """Returns a chain's dead-letter sinks, keyed by source. Sources on the same Kafka cluster share a sink."""
    clusters: dict[Any, Node] = {}
    found = {}
    for source in sources(head):
        cluster = sinks[source].spec().properties.get("bootstrap.servers")
        if cluster not in clusters:
            uid = f"{head.uid}-dead-letters" if not clusters else f"{head.uid}-{source}-dead-letters"
            clusters[cluster] = _sink_node(uid, head, sinks[source])
        found[source] = clusters[cluster]
    return found


def _of_operator(node: Node, begins_chain: bool, guarantee: DeliveryGuarantee) -> list[Node]:
    """Returns the sinks for an operator's own dead letters: one in the operator's chain, and one wherever the operator's key
    function runs.
    """
    if not source_nodes(node):
        raise JobProgramError(f"{node.uid!r} has no source but a query, so it cannot have dead letters: use skip() or retry()")
    sink, *_ = [sink_of(node.errors, source.source, guarantee) for source in source_nodes(node)]  # type: ignore[arg-type]
    if node.sink is not None and begins_chain:
        raise JobProgramError(
            f"the sink {node.uid!r} gets its records from other subtasks, so it cannot have dead letters: use skip() or "
            "retry(), or put a map with the same parallelism before it"
        )
    found = [_sink_node(f"{node.uid}-own-dead-letters", node.inputs[0].node if node.sink is not None else node, sink)]
    senders = dict.fromkeys(given.node for given in node.inputs if given.partitioning == job.PARTITIONING_HASH)
    return found + [_sink_node(f"{node.uid}-{sender.uid}-own-dead-letters", sender, sink) for sender in senders]


def _topic_beside(source: KafkaSource, topic: str, guarantee: DeliveryGuarantee) -> KafkaSink:
    """Returns the sink for a topic on the cluster of a source."""
    if source.has_secrets:
        if guarantee is DeliveryGuarantee.NONE:
            raise JobProgramError("the source runs on the nodes and uses their secret, so its dead letters need checkpoints")
        guarantee = DeliveryGuarantee.EXACTLY_ONCE  # only the nodes can log in
    properties = {name: value for name, value in source.properties.items() if name.startswith(CONNECTION)}
    if guarantee is not DeliveryGuarantee.EXACTLY_ONCE:
        return KafkaSink(topic, properties, guarantee)
    properties.pop("client.rack", None)  # only consumers have it
    sink = KafkaSink(topic, properties | {"message.max.bytes": LETTER_BYTES}).for_job(guarantee)
    try:
        sink.spec()
    except JobProgramError as error:
        raise JobProgramError(
            f"dead letters are written exactly once, like the job's output, with the source's properties: {error}. "
            "Or give dead_letter a KafkaSink, whose guarantee may be AT_LEAST_ONCE"
        ) from None
    return sink


def sink_of(errors: RecordErrors, source: Any, guarantee: DeliveryGuarantee) -> KafkaSink:
    """Returns the sink for the dead letters of a source."""
    sink = errors.sink
    if not sink:
        raise JobProgramError(
            "execution.record-errors.action is dead-letter: name a topic with execution.record-errors.dead-letter-topic, or use "
            "env.on_record_error(dead_letter(...))"
        )
    if isinstance(sink, str) and not isinstance(source, KafkaSource):
        raise JobProgramError("the source is not Kafka: give dead_letter a FileSink or a KafkaSink")
    if isinstance(sink, str):
        sink = _topic_beside(source, sink, guarantee)
    if getattr(sink, "has_format", False):
        raise JobProgramError("dead letters are written as they were read, so their Kafka sink cannot have a format")
    spec = sink.spec()
    if isinstance(source, KafkaSource) and _reads(source, spec):
        raise JobProgramError(f"the source reads the dead-letter topic {spec.topics[0]}: its failed records would loop forever")
    return sink


def _reads(source: KafkaSource, sink: job.SinkSpec) -> bool:
    topic, servers = sink.topics[0], "bootstrap.servers"
    pattern = source.topic_pattern
    named = re.fullmatch(pattern, topic) is not None if pattern else topic in source.topics
    return named and sink.properties.get(servers) == source.properties.get(servers)

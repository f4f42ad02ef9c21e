"""The operators of a job, and how an attempt connects the operators of the attempt's chain. The cluster decides the chains."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from itertools import takewhile
from typing import Any, Protocol

from holdfast._proto import job_pb2 as job
from holdfast._proto import operator_pb2 as pb
from holdfast.asynccalls import AsyncMap
from holdfast.engine.edgecodec.crossing import Crossing, Head, Pickled, Reread, Typed, arrived
from holdfast.engine.statecodec.codec import SCALARS, Codec
from holdfast.engine.statecodec.copies import copied, copied_all
from holdfast.engine.statecodec.stateschema import schema_of_keys, schema_of_stored
from holdfast.errors import JobProgramError
from holdfast.functions import OutputTag, instance
from holdfast.policies import RecordErrors
from holdfast.watermarks import Assigning, WatermarkStrategy

from .edges import EdgeStage, LaneStage, OriginStage
from .lanes import lane_after
from .operators import Operator
from .resultflow import Flow, plan
from .stages import Stage
from .streamtypes import result_of_selector
from .task import Task
from .waiting import WAITING

Build = Callable[[Task, "Input", "Stage | None"], Any]
"""Builds the receiver for an operator's input, and everything downstream. The receiver takes a batch at a time or, after a stage,
single values.
"""

MAX_PARALLELISM = 1 << 15
KEYED = (job.PARTITIONING_HASH, job.PARTITIONING_CO_PARTITIONED)


@dataclasses.dataclass(eq=False)
class Input:
    """An input of an operator: the output of another operator, and how the records are partitioned."""

    node: Node
    partitioning: Any = job.PARTITIONING_FORWARD
    selector: Callable[[Any], Any] | None = None  # of the key
    key_type: str = ""  # the type of the keys as nodes name it, if known
    key_class: Any = None  # the type of the keys, if the program declares it
    partitioner: Callable[[Any, int], int] | None = None  # picks the subtask for a value, given the number of subtasks
    number: int = 0  # of the operator's inputs
    argument: int = 0  # 1 or 2 for the inputs of a function with two streams
    table: bool = False  # it is the table of a join
    tag: OutputTag | None = None  # of a side output
    crossing: Crossing | None = None  # the encoding of values from or for another program
    by_origin: bool = False  # it goes to a hold, and the keys come from the stamps
    in_lanes: bool = False  # with `by_origin`, the keys of results are their lanes instead
    revisions: bool = False  # the program has asked for each version of a result
    provisional: bool = False  # its values can be
    stamped: bool = False  # a downstream operator needs the stamps of the values


@dataclasses.dataclass(eq=False)
class Node:
    """One operator of the job graph."""

    uid: str
    name: str
    inputs: list[Input] = dataclasses.field(default_factory=list)
    function: Any = None
    title: str = ""  # shown instead of the name, if the program sets it
    errors: RecordErrors | None = None  # the operator's own policy for failed records
    source: Any = None
    deserializer: Any = None
    sink: Any = None
    build: Build | None = None
    consumers: list[tuple[Node, Input]] = dataclasses.field(default_factory=list)
    named_after: str = ""  # the name from which a default uid was derived
    parallelism: int = 0  # 0 means the environment's parallelism
    max_parallelism: int = 0
    starts_chain: bool = False  # whatever comes before it
    takes_letters: bool = False  # it writes the dead letters of its chain
    ends_chain: bool = False  # the operators after it start new chains
    type: Any = None  # the type of its output, if declared
    row_type: Any = None  # the class of a source's rows, which stands in for `type` where values are kept in state
    keys: Codec | None = None  # for an attached operator, the codec of the keys that arrive
    elsewhere: job.Operator | None = None  # the specification of an operator that another program runs
    built_in: job.BuiltIn | None = None  # names an operator that the nodes run
    annotated: Any = None  # the type of the values, according to the annotation of the function
    watermarks: WatermarkStrategy | None = None  # the watermark strategy of a source, if set
    assigner: Any = None  # assigns timestamps to the source's records from this operator's output
    follows_nodes: bool = False  # it takes the records of a source that the nodes read
    reread: Reread | None = None  # of such an operator, the encoding of its rows for other subtasks
    queried: bool = False  # a source whose table a query follows by itself
    is_table: bool = False  # a source that is read to its end before time advances
    enter: Callable[[Task], None] | None = None  # builds the chain of a source whose records the program does not deserialize
    follows: Node | None = None  # for the source of a topic between two parts, the topic's sink
    serves: Node | None = None  # the sink that this operator serves, and whose settings it shares
    stored_type: Any = None  # of the values that a built-in operator stores, if it is known
    holds_for_operator: bool = False  # it is the implicit hold of its only consumer, which is not a sink
    functions: tuple[job.FunctionKind, ...] = ()  # the kind of the program's function, for the checks of changes
    flow: Flow = dataclasses.field(default_factory=Flow)

    def read(self, inputs: Iterable[Input]) -> None:
        """Gets its inputs."""
        for given in inputs:
            mine = dataclasses.replace(given, number=len(self.inputs))
            self.inputs.append(mine)
            mine.node.consumers.append((self, mine))

    def apart(self) -> bool:
        """Reports whether the program has asked for the operator to start a new chain."""
        return self.starts_chain or not self.takes_letters and any(given.node.ends_chain for given in self.inputs)

    def declares_sql(self) -> bool:
        """Reports whether the operator stands for a query or one of its inputs, which the nodes plan and run."""
        return self.elsewhere is not None and self.elsewhere.HasField("built_in")

    def is_events(self) -> bool:
        """Reports whether the operator declares that its values do not update or delete rows."""
        return job.FUNCTION_KIND_EVENTS in self.functions

    def takes_events(self) -> bool:
        """Reports whether all values that reach the operator have passed `as_events`. The table of a join causes no values."""
        declared = (given.table or given.node.is_events() or given.node.takes_events() for given in self.inputs)
        return bool(self.inputs) and not self.declares_sql() and all(declared)

    def feeds_rows(self) -> bool:
        """Reports whether the values become rows that are kept by key: in the table of a join, in a sink with a key, or in a
        keyed input of a query. Only functions without keys may be in between."""
        return any(given.table or node._keeps_rows() for node, given in self.consumers)

    def is_applied(self, converted: bool = False) -> bool:
        """Reports whether the operator's changes reach a consumer that keeps rows by key, or any sink or query as they are."""
        for node, given in self.consumers:
            if node.sink is not None or node.function is None or not node.consumers and not node.functions:
                reached = not converted or node._keeps_rows()
            else:
                converts = job.FUNCTION_KIND_MAP in node.functions
                reached = given.table or not node.is_events() and node.is_applied(converted or converts)
            if reached:
                return True
        return False

    def _keeps_rows(self) -> bool:
        if self.sink is not None:
            return self.flow.takes_withdrawals
        if self.elsewhere is not None and self.declares_sql():
            return bool(self.elsewhere.built_in.properties.get("key"))
        return not self.keyed() and not self.is_events() and self.feeds_rows()

    def keyed(self) -> bool:
        return any(given.partitioning in KEYED for given in self.inputs)

    def connect(self, task: Task, behind: Stage | None, tag: str = "") -> Any:
        """Builds the operators downstream of this operator, or of one of its side outputs, and passes each value to all those
        operators.
        """
        if (self, tag) in task.made:  # for another input
            return task.made[self, tag]
        takers = [(node, given) for node, given in self.consumers if tag == (given.tag.tag_id if given.tag else "")]
        slot = task.totals.of(self.uid).output(tag)
        task.samples.tap(slot).names.add(self.uid)
        outs = [_follow(task, node, given, behind, slot) for node, given in takers]
        copy = copied_all if behind is None else copied
        copies = [not task.reuses_objects and (node.uid, given.number) not in task.leaving for node, given in takers]
        branches = list(zip(outs, [*copies[:-1], False]))  # the last branch gets the value itself

        def to_all(value: Any, *records: Any) -> None:
            for out, needs_copy in branches:
                out(copy(value) if needs_copy else value, *records)

        out = outs[0] if len(outs) == 1 else to_all
        if behind is None or tag:  # after a stage, the function counts its main output itself to save a call
            out = _counted(task, slot, out, behind is None)
        if self.assigner is not None and not tag:
            if behind is not None:
                raise JobProgramError(f"operator {self.uid!r} has state, so timestamps cannot be assigned after it")
            out = Assigning(task, self.uid, self.assigner, out).take
        return task.made.setdefault((self, tag), out)

    def shares_results(self, task: Task) -> bool:
        """Reports whether results need no copy after a stage, because sinks and edges encode them immediately."""
        return task.reuses_objects or all(
            node.function is None or node.serves is not None or (node.uid, given.number) in task.leaving
            for node, given in self.consumers
        )

    def key_class(self) -> Any:
        """Returns the type of the keys that the program has declared for an input, or None."""
        declared = list(dict.fromkeys(given.key_class for given in self.inputs if given.key_class is not None))
        if len(declared) > 1:
            raise JobProgramError(f"the inputs of operator {self.uid!r} need keys of one type, but key_type= names {declared}")
        return declared[0] if declared else None

    def _inferred_keys(self) -> str:
        """Returns the schema of the keys according to the key functions, or "". It only serves to compare versions."""
        for given in self.inputs:
            if given.partitioning in KEYED and given.key_class is None:
                with suppress(TypeError, NameError, JobProgramError):  # an annotation need not be a type that can be stored
                    if schema := schema_of_keys(result_of_selector(given.selector)):
                        return schema
        return ""

    def sides(self, task: Task, behind: Stage | None) -> dict[str, Any]:
        """Like `connect`, for all side outputs that are read. The result is keyed by tag id."""
        tags = dict.fromkeys(given.tag.tag_id for _, given in self.consumers if given.tag)
        return {tag: self.connect(task, behind, tag) for tag in tags}

    def takes(self, task: Task, slot: int) -> None:
        """Records that the values counted in the given slot of the totals are an input of this operator. Peeking at a sink shows
        those values.
        """
        task.totals.of(self.uid).inputs.append(slot)
        if self.function is None and not self.consumers:
            task.samples.tap(slot).names.add(self.uid)

    def receive(self, task: Task, edges: Iterable[pb.EdgeId]) -> None:
        """Builds the head of a chain whose records come from other subtasks."""
        for edge in edges:
            if edge.operator_uid != self.uid or edge.input >= len(self.inputs):
                raise JobProgramError(f"operator {edge.operator_uid!r} has no input {edge.input} in this program")
            given = self.inputs[edge.input]
            task.joins_table |= given.table
            if self.follows_nodes:
                task.follows_nodes, task.is_table = True, given.node.is_table
            slot = task.totals.slot()
            self.takes(task, slot)
            take = _counted(task, slot, self.build(task, given, None), True)  # type: ignore[misc]
            selector, keys = (None, self.keys) if given.selector is arrived else (given.selector, None)
            if given.in_lanes:
                keys = SCALARS[bytes]
            task.heads[edge.id] = Head(given.node.uid, crossing(given), selector, take, task.withdrawals.into(self, given), keys)

    def spec(self, parallelism: int, max_parallelism: int, strict_time: bool = False) -> job.Operator:
        """Returns the operator's part of the job's specification. The function is opened to find out which states it declares."""
        plan(self, strict_time)
        spec = job.Operator(
            uid=self.uid, name=self.title or self.name, parallelism=self.parallelism or parallelism,
            max_parallelism=self.max_parallelism or max_parallelism, new_chain=self.apart(),
        )
        if self.apart() and any(given.partitioning == job.PARTITIONING_CO_PARTITIONED for given in self.inputs):
            raise JobProgramError(
                f"operator {self.uid!r} is co-partitioned, so it must stay in the chain of the source: "
                "start_new_chain and disable_chaining need key_by"
            )
        if keys := schema_of_keys(self.key_class()) or self._inferred_keys():
            spec.schemas["keys"] = keys
        for given in self.inputs:
            spec.inputs.add(
                operator_uid=given.node.uid, partitioning=given.partitioning, key_type=given.key_type, table=given.table,
                functions=given.node.functions,
            )
        if self.source is not None:
            spec.source.CopyFrom(self.source.spec())
            if spec.source.connector == "program":
                spec.source.topics.append(self.uid)
            if getattr(self.source, "has_state", False):  # the nodes keep cursors and finished files there (S27)
                spec.operator_states.add(name="source-state", mode=job.OPERATOR_STATE_MODE_UNION, type="bytes")
        if self.sink is not None:
            spec.sink.CopyFrom(self.sink.spec())
        if self.function is not None:
            operator, function = Operator(self.uid, self.keyed(), flow=self.flow), instance(self.function)
            operator.open(function)
            getattr(function, "close", lambda: None)()
            if isinstance(function, AsyncMap) and (operator.states or operator.operator_states):
                raise JobProgramError(f"the calls of operator {self.uid!r} run concurrently, so it cannot have state")
            spec.states.extend(operator.states)
            if accumulators := schema_of_stored(operator.accumulator_type):
                spec.schemas["accumulators"] = accumulators
            for state in spec.states:
                state.only_if_restored |= strict_time and state.name == WAITING
            self.flow.opaque |= bool(operator.operator_states)
            spec.operator_states.extend(state for state, _ in operator.operator_states)
        if self.flow.definition is not None:
            spec.definition.CopyFrom(self.flow.definition)
            spec.definition.withdraws, spec.definition.data_time_lag_ms = True, self.flow.lag
        if self.flow.hold is not None:
            spec.hold.CopyFrom(self.flow.hold)
        if self.built_in is not None:
            spec.built_in.CopyFrom(self.built_in)
            if values := schema_of_stored(self.stored_type):
                spec.schemas["values"] = values
        if self.elsewhere is not None:
            spec.MergeFrom(self.elsewhere)
        return spec


def heads(nodes: Iterable[Node], parallelism: int) -> list[Node]:
    """Returns the operators that may start a chain. An operator with keyed input starts one at any parallelism above 1."""
    found: dict[Node, Node] = {}
    for node in nodes:
        befores = {found[given.node] for given in node.inputs}
        chained = all(
            given.partitioning in (job.PARTITIONING_FORWARD, job.PARTITIONING_CO_PARTITIONED)
            and (given.node.parallelism or parallelism) == (node.parallelism or parallelism)
            for given in node.inputs
        )
        found[node] = befores.pop() if chained and not node.apart() and len(befores) == 1 else node
    return [node for node, head in found.items() if node is head]


def follows_state(node: Node) -> bool:
    """Reports whether an operator may receive its values one by one, because an earlier operator in its chain may have side
    effects.
    """
    while len(node.inputs) == 1 and not node.starts_chain:
        node = node.inputs[0].node
        may_have_state = node.keyed() or hasattr(node.function, "open") or hasattr(node.function, "snapshot_state")
        if may_have_state and not isinstance(node.function, AsyncMap):
            return True
    return len(node.inputs) > 1


def sources(node: Node) -> list[str]:
    """Returns the uids of the sources upstream of an operator."""
    return [source.uid for source in source_nodes(node)]


def source_nodes(node: Node) -> list[Node]:
    """These sources themselves."""
    found, seen, left = [], {node}, [node]
    while left:
        node = left.pop(0)
        if node.source is not None:
            found.append(node)
            continue
        before = [given.node for given in node.inputs if given.node not in seen]
        seen.update(before)
        left += before
    return found


def fan_out_before(node: Node) -> str:
    """Returns the uid of an upstream operator that may emit several values for one record, or ""."""
    seen, left = {node}, [node]
    while left:
        before = [given.node for given in left.pop(0).inputs if given.node not in seen]
        for other in before:
            if other.name.partition(":")[0] not in ("Source", "Map", "Filter", "CoMap"):
                return other.uid
        seen.update(before)
        left += before
    return ""


def check_parallelism(what: str, number: int, least: int = 1) -> int:
    if not least <= number <= MAX_PARALLELISM:
        raise JobProgramError(f"the {what} must be from {least} to {MAX_PARALLELISM}, but is {number}")
    return number


def crossing(given: Input) -> Crossing:
    """Returns the encoding of an input's values when they come from other subtasks."""
    if given.crossing is not None:
        return given.crossing
    uid, type_ = given.node.uid, given.tag.type if given.tag else given.node.type
    if type_ is not None:
        return Typed(uid, type_)
    return given.node.reread or Pickled(uid)


def _counted(task: Task, slot: int, out: Any, in_batches: bool) -> Any:
    """Returns a function that counts values in a slot of the totals, samples the values for a peek, and passes them on."""
    totals, tap = task.totals, task.samples.tap(slot)

    def batch(values: list[Any], records: Sequence[int]) -> None:
        totals.ahead(slot, records)
        if tap.is_open:
            for value, record in takewhile(lambda _: tap.is_open, zip(values, records)):
                tap.add(value, task.time_of(record))
        out(values, records)

    def one(value: Any) -> None:
        totals.counts[slot] += 1
        if tap.is_open:
            tap.add(value, task.timestamp())
        out(value)

    return batch if in_batches else one


def _follow(task: Task, node: Node, given: Input, behind: Stage | None, slot: int) -> Any:
    """Builds the receiver for an input: an operator of the chain, or an outgoing edge. `slot` counts the values."""
    if edge := task.leaving.get((node.uid, given.number)):
        kind = LaneStage if given.in_lanes and given.stamped else OriginStage if given.by_origin else EdgeStage
        stage = kind(task, edge, crossing(given), given.selector, given.partitioner, given.stamped)
        if isinstance(stage, LaneStage):
            stage.lane = lane_after(task, behind)
        stage.operator.keys.declare(node.key_class())
        stage.operator.keys.adapt_to(node.flow.definition)
        if behind is not None:
            behind.publishes()
            if stage.is_outlet():
                task.outlets[stage.each] = stage
            return stage.each
        task.stages.append(stage)
        return stage.collect
    node.takes(task, slot)
    if given.stamped:
        task.withdrawals.add(given.node.uid, task.withdrawals.into(node, given))
    if len(node.inputs) > 1:
        return _join(task, node, given, behind)
    return node.build(task, given, behind)  # type: ignore[misc]


def _join(task: Task, node: Node, given: Input, behind: Stage | None) -> Any:
    """Builds an operator that has several inputs within its chain. Some of the inputs may have passed through a stage and others
    not, so the operator takes one value at a time, after a shared stage. A keyed input that has no earlier stage gets a separate
    stage, so that the keys of a batch are fetched together."""
    relay = task.made.setdefault(node, Stage(Operator(node.uid, False, task), None, None))
    take, stage = node.build(task, given, relay), behind or Stage(relay.operator, None, None)  # type: ignore[misc]
    own = task.made.get(given)
    if behind is None and own is not None and own.selector is not None and not own.whole:
        own.puts_out = relay.puts_out
        task.stages.append(own)
        return own.collect
    if relay.puts_out:
        stage.publishes()

    def call(value: Any) -> None:
        relay.operator.key = stage.operator.held_key()  # that stage knows the partition of the record
        take(value)

    stage_call = call if task.copy.co_partitioned else take
    if behind is not None:
        return stage_call
    stage.call = stage_call
    task.stages.append(stage)
    return stage.collect


class Graph(Protocol):
    """The job that streams belong to."""

    def add(self, node: Node) -> Node: ...

    def free_uid(self, uid: str) -> str: ...

    def note(self, text: str) -> None: ...

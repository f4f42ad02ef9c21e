"""Functions for a job that another program submits (docs/internals/protocol.md, 1 and 14.9)."""

from __future__ import annotations

import logging
import os
import queue
import threading
import time
from collections.abc import Callable
from typing import Any

import grpc

from ._proto import job_pb2 as job
from ._proto import operator_pb2 as pb
from .datastream import operate
from .engine.chain.graph import Input, Node
from .engine.chain.operators import Operator
from .engine.chain.task import Task
from .engine.edgecodec.abroad import Abroad
from .engine.edgecodec.crossing import arrived
from .engine.job.execution import POLL, SUPERSEDED, Execution, log_to_stderr
from .engine.job.release import release
from .engine.records.failures import Tolerance
from .engine.slot.attempt import Program
from .engine.statecodec.codec import SCALARS
from .engine.transport.nodes import find
from .errors import Details, ExecutionError, JobProgramError, StatusError, StoppedError
from .functions import instance, method

ATTACH = "/holdfast.v1.JobService/Attach"
EVERY = 2.0  # seconds between requests that ask which generations need the functions

log = logging.getLogger("holdfast")


class AttachedOperator:
    """An operator that another program's job leaves to this program. Give it exactly one function."""

    def __init__(self, uid: str, takes: Any, gives: Any) -> None:
        self.uid, self._takes, self._gives = uid, takes, gives
        self._there, self._back = Abroad(uid, takes), Abroad(uid, gives)
        self._kind, self._function = "", None

    def map(self, function: Any) -> None:
        """Applies a MapFunction, or a function that turns each value into another one. A coroutine function without state runs
        for up to 100 values at a time, and emits the results in input order."""
        self._set("Map", function)

    def flat_map(self, function: Any) -> None:
        """Applies a FlatMapFunction, or a function that yields any number of values for each one. A coroutine function runs as it
        does with `map`."""
        self._set("FlatMap", function)

    def process(self, function: Any) -> None:
        """Applies a ProcessFunction, or a function of a value and its context that yields any number of values."""
        self._set("Process", function)

    def process_batch(self, function: Any) -> None:
        """Applies a KeyedBatchFunction, or a function of a KeyedBatch and its context that yields any number of values."""
        self._set("KeyedBatchProcess", function)

    def _set(self, kind: str, function: Any) -> None:
        method(kind, function)
        self._kind, self._function = kind, function

    def request(self) -> job.AttachedOperator:
        """Returns the description of the operator, which the cluster compares with the job."""
        if not self._kind:
            raise JobProgramError(f"operator {self.uid!r} needs a function: use map, flat_map, process or process_batch")
        operator, function = Operator(self.uid, True), instance(self._function)
        operator.open(function, lets_records_wait=False)  # the job has declared the states
        getattr(function, "close", lambda: None)()
        if operator.operator_states:
            raise JobProgramError(f"operator {self.uid!r} is attached to another program's job, so it can have only keyed state")
        types = job.Elsewhere(input_type=self._there.name, output_type=self._back.name)
        return job.AttachedOperator(uid=self.uid, types=types, states=operator.states)

    def node(self, assign: pb.Assign, spec: job.Operator) -> Node:
        """Returns the operator, connected to its edges, for an attempt."""
        inputs = [
            Input(
                Node(edge.from_uid, ""), edge.partitioning, crossing=self._there,
                selector=arrived if edge.partitioning == job.PARTITIONING_HASH else None,
            )
            for edge in assign.inputs
        ]
        if self._kind == "KeyedBatchProcess" and None in [given.selector for given in inputs]:
            advice = "use key_by in the program of the job"
            raise JobProgramError(f"operator {self.uid!r} has no keys, and process_batch needs them: {advice}")
        node = operate(_Alone(), self._kind, self._function, self.uid, inputs)._node
        types = {codec.name: codec for codec in SCALARS.values()}
        node.keys = next((types[given.key_type] for given in spec.inputs if given.key_type), None)
        node.consumers = [
            (Node(edge.operator_uid, ""), Input(node, number=edge.input, crossing=self._back)) for edge in assign.outputs
        ]
        return node


class _Alone:
    """A graph that consists of a single operator."""

    def add(self, node: Node) -> Node:
        return node

    def free_uid(self, uid: str) -> str:
        return uid

    def note(self, text: str) -> None:
        log.warning("%s", text)


class Attached:
    """Another program's job, for which this program runs some operators."""

    def __init__(self, env: Any, name: str) -> None:
        self._env, self._name = env, name
        self._operators: dict[str, AttachedOperator] = {}

    def operator(self, uid: str, takes: Any, gives: Any) -> AttachedOperator:
        """Returns an operator that the job's program declares with `elsewhere`. Pass the types that the operator's function takes
        and returns. str, bytes, int, float, bool and protobuf messages travel as they are, and everything else as JSON; a
        dataclass is restored as that class."""
        if uid in self._operators:
            raise JobProgramError(f"operator {uid!r} already has a function")
        return self._operators.setdefault(uid, AttachedOperator(uid, takes, gives))

    def execute(self) -> None:
        """Waits until the job declares the operators, runs their functions, and returns when the job has FINISHED. New versions
        of the job's program do not affect this program.

        Signals, the environment's `stop` method and errors are handled as in `StreamExecutionEnvironment.execute`. A StatusError
        is also raised if the job declares an operator with different types."""
        log_to_stderr()
        name = os.environ.get("HOLDFAST_JOB_NAME") or self._name
        if not self._operators:
            raise JobProgramError("the program has no function for any operator of the job: add one with operator()")
        request = job.AttachRequest(job=name, operators=[operator.request() for operator in self._operators.values()])
        env = self._env
        program = Program({}, lambda *_: None, env.copy_bytes, env.flush_delay, log, env.forwards_logs, env.forwards_program_logs)
        execution = _Serving(find(env._addresses), program, env._slots, env._parallelism, env._stopped)
        execution.program_of, execution._release = self._program, release()
        try:
            execution.attach(request)
        finally:
            env._stopped.clear()

    def _program(self, served: job.AttachedJob) -> Program:
        """Returns the Program that all attempts of a generation share."""
        env, specs = self._env, {operator.uid: operator for operator in served.operators}

        def build(task: Task, assign: pb.Assign) -> None:
            task.job, task.reuses_objects = served.job_id, env.reuses_objects
            uid = assign.operator_uid
            self._operators[uid].node(assign, specs[uid]).receive(task, assign.inputs)
            if served.record_error_action == job.RECORD_ERROR_ACTION_SKIP:
                task.tolerate(Tolerance(env.error_bounds, None, self._name))

        return Program({}, build, env.copy_bytes, env.flush_delay, log)


class _Serving(Execution):
    """Runs the functions for each generation of a job that needs these functions. A new generation takes over once all programs
    have connected.
    """

    program_of: Callable[[job.AttachedJob], Program]

    def attach(self, request: job.AttachRequest) -> None:
        self._ended: queue.Queue[ExecutionError | None] = queue.Queue()  # the outcomes of generations
        self._known: set[str] = set()
        self._running, self._said = 0, ""
        self.attended(lambda: self._serve(request))

    def _serve(self, request: job.AttachRequest) -> None:
        over, result = False, None  # whether a generation has ended by itself, and its result
        while not self._stops():
            for served in self._wanted(request):
                if served.job_id not in self._known:
                    self._begin(request.job, served)
                    over = False
            if over and not self._running:
                if result is not None:
                    raise result
                return
            asked = time.monotonic()
            while self._ended.empty() and not self._stops() and time.monotonic() - asked < EVERY:
                time.sleep(POLL)
            while not self._ended.empty():
                ended, self._running = self._ended.get(), self._running - 1
                if not (isinstance(ended, StatusError) and ended.reason == SUPERSEDED):
                    over, result = True, ended
        while self._running:
            self._ended.get()
            self._running -= 1
        raise StoppedError("the program was stopped; the job continues when another process takes over")

    def _begin(self, name: str, served: job.AttachedJob) -> None:
        self._known.add(served.job_id)
        self._running, self._said = self._running + 1, ""
        log.info("attached to the job %s, which has the id %s (generation %d)", name, served.job_id, served.generation)
        self._readiness.admitted()
        spec = job.JobSpec(name=name, operators=[job.Operator(uid=operator.uid) for operator in served.operators])
        program = self.program_of(served)

        def run() -> None:
            try:
                self._run_slots(served.job_id, spec, self._slots or served.streams, program)
                self._ended.put(None)
            except ExecutionError as error:
                self._ended.put(error)

        threading.Thread(target=run, name="holdfast-attached", daemon=True).start()

    def _wanted(self, request: job.AttachRequest) -> list[job.AttachedJob]:
        """Asks each node in turn which generations need the functions, until one answers."""
        known, tries = self._nodes.known, 0
        while not self._stops():
            address = known[tries % len(known)]
            tries += 1
            try:
                with self._nodes.connect(address) as channel:
                    answer = self._ask(channel, address, ATTACH, request, job.AttachResponse)
                if not answer.jobs and not self._running:
                    self._readiness.stands_by(False)
                    self._say(f"waiting: {answer.waits_for}")
                return list(answer.jobs)
            except grpc.RpcError as error:
                details = Details(error)
                if details.code == grpc.StatusCode.UNIMPLEMENTED:
                    self._say("this cluster's release cannot run a job's functions in several programs; upgrade its nodes")
                    return []
                if details.code not in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED):
                    if not self._running:
                        raise details.error(refused=True) from None
                    self._say(details.message)  # a running job continues
                    return []
            if tries > len(known):
                self._report_silence(address, details.message)
            time.sleep(POLL)
        return []

    def _say(self, text: str) -> None:
        """Logs a message unless it repeats the previous one."""
        if text != self._said:
            log.warning("%s", text)
        self._said = text

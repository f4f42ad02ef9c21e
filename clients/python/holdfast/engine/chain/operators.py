"""A user function, and the states that it declares."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, cast

from holdfast._proto import job_pb2 as job
from holdfast.descriptors import MapStateDescriptor, StateDescriptor
from holdfast.engine.state.workingcopy import NO_ENTRY, Table, WorkingCopy
from holdfast.engine.statecodec.keys import Keys, map_keys
from holdfast.engine.statecodec.migration import Migrations
from holdfast.engine.statecodec.stateschema import schema_of_map
from holdfast.errors import JobProgramError, StateError
from holdfast.functions import BroadcastProcessFunction, RuntimeContext
from holdfast.metrics import MetricGroup, Registry
from holdfast.operatorstate import BROADCAST, BroadcastState, OperatorListState
from holdfast.timers import BOTH, DATA_TIME, NoTime, TimeDomain
from holdfast.watermarks import EVENT_TIMERS

from .builtin import Builtin
from .operatortime import OperatorTime
from .resultflow import FOREVER, Flow
from .timerqueue import Timers
from .waiting import Waiting

if TYPE_CHECKING:
    from .task import Task

TIMERS = {TimeDomain.EVENT_TIME: EVENT_TIMERS, TimeDomain.PROCESSING_TIME: "$processing-time"}
"""The states in which operators keep their timers."""


def timer_states(domains: Iterable[TimeDomain] = BOTH) -> list[job.StateDescriptor]:
    """Returns the descriptors of the timer states for a job's specification."""
    return [job.StateDescriptor(name=TIMERS[domain], kind=job.STATE_KIND_TIMERS, type="bytes") for domain in domains]


class Operator:
    """One function in one attempt. While the job is planned, an operator only collects declarations: it is not `running`, and
    has no task and no timers."""

    def __init__(self, uid: str, keyed: bool, task: Task | None = None, flow: Flow | None = None) -> None:
        self.uid, self.keyed, self.opened = uid, keyed, False
        self.running = task is not None
        self.task: Task = cast("Task", task)
        self.flow = flow or Flow()
        self.subtask = task.subtask if task else (0, 1, 0)
        self.states: list[job.StateDescriptor] = []
        self.accumulator_type: Any = None  # of a window, if the program declares it
        self.operator_states: list[tuple[job.OperatorStateDescriptor, Any]] = []
        self.keys = Keys(task.key_types.get(uid, "") if task else "")
        self.keys.adapt_to(self.flow.definition)
        self.key: Any = None  # the key of the current record, in the working copy's form
        self.keyless = False  # the current value has no key, although another input is keyed
        self.filters_rows = False  # it is a filter that turns the updates of rejected rows into deletes
        self.is_applied = False  # a consumer takes the changes of that filter as such
        self.tables: list[Table] = []
        self.kept: dict[str, Any] = {}  # the keyed states, by their names
        self.time: OperatorTime = OperatorTime(self, task) if task else cast(OperatorTime, NoTime())
        self.metrics = MetricGroup(task.metrics if task else Registry(), uid)

    def open(self, function: Any, lets_records_wait: bool = True) -> None:
        """Opens the function, and declares the function's states."""
        if isinstance(function, BroadcastProcessFunction):
            for descriptor in function._descriptors:
                self.broadcast_state(descriptor)
        if hasattr(function, "open"):
            function.open(RuntimeContext(self))
        if self.keyed and hasattr(function, "on_timer"):
            domains = getattr(function, "time_domains", BOTH)
            for domain in domains:
                name = TIMERS[domain]
                self.states.append(job.StateDescriptor(name=name, kind=job.STATE_KIND_TIMERS, type="bytes"))
                if self.running:
                    self.time.timers[domain] = Timers(domain, name, self._state_id(name), self.task.copy)
            if lets_records_wait and TimeDomain.EVENT_TIME in domains and not isinstance(function, Builtin):
                waiting = Waiting.open(self)
                if waiting is not None:
                    self.time.waiting = waiting
        if isinstance(function, Builtin):
            self.states.append(job.StateDescriptor(name=DATA_TIME, kind=job.STATE_KIND_TIMERS, type="bytes"))
            if self.running:
                self.time.attach_builtin(function, self.task.state_ids.get((self.uid, DATA_TIME)))
                if self.flow.waits_for_data:
                    self.task.time.wait_for_data(self, FOREVER)
        elif self.running and (self.flow.time_wait or not self.task.strict):
            self.task.time.wait_for_data(self, self.flow.time_wait or FOREVER)
        self.opened = True

    def former_state(self, descriptor: StateDescriptor) -> Any:
        """Declares a state that only earlier versions of the program wrote. Returns None if the job does not have that state."""
        if self.running and (self.uid, descriptor.name) not in self.task.state_ids:
            return None
        state = self.keyed_state(descriptor)
        self.states[-1].only_if_restored = True
        return state

    def keyed_state(self, descriptor: StateDescriptor) -> Any:
        if not self.keyed:
            raise JobProgramError(f"state {descriptor.name!r} needs a stream with a key: use key_by before this operator")
        self._declare(descriptor.name)
        self.states.append(descriptor.proto())
        copy = self.task.copy if self.running else WorkingCopy(1, False)
        table = Table(descriptor.name, self._state_id(descriptor.name), descriptor.table_kind(), self.keys, copy)
        copy.tables.append(table)
        self.tables.append(table)
        return self.kept.setdefault(descriptor.name, descriptor.open(table, copy))

    def operator_state(self, name: str, mode: Any, type_: tuple[Any, ...], key_type: Any = None) -> Any:
        """Declares an operator state. `type_` holds the arguments for Migrations that follow the name."""
        self._declare(name)
        spec, shown = job.OperatorStateDescriptor(name=name, mode=mode), f"operator state {name!r}"
        migrations = Migrations(shown, *type_)
        migrations.declare(spec)
        restored = self.task.restored.get((self.uid, name), b"") if self.running else b""
        if mode == BROADCAST:
            keys = map_keys(shown, key_type)
            spec.map_key_type = keys.name
            spec.schema = schema_of_map(key_type, spec.schema)
            state: Any = BroadcastState(shown, keys, migrations.codec, restored)
        else:
            state = OperatorListState(migrations.codec, restored)
        self.operator_states.append((spec, state))
        return state

    def broadcast_state(self, descriptor: MapStateDescriptor) -> Any:
        """Returns a broadcast state, and declares it if it is new."""
        for spec, state in self.operator_states:
            if spec.name == descriptor.name and spec.mode == BROADCAST:
                return state
        if self.opened:
            raise StateError(f"state {descriptor.name!r} is not declared: pass its descriptor to broadcast, or use it in open")
        if descriptor.ttl is not None:
            raise JobProgramError(f"state {descriptor.name!r}: a broadcast state cannot have a time to live")
        type_ = (descriptor.type, descriptor.type_version, descriptor.migrate, descriptor.renamed)
        return self.operator_state(descriptor.name, BROADCAST, type_, descriptor.key_type)

    def _declare(self, name: str) -> None:
        if self.opened:
            raise StateError(f"state {name!r}: state may be declared only in open")
        if name in [spec.name for spec in self.states] + [spec.name for spec, _ in self.operator_states]:
            raise JobProgramError(f"operator {self.uid!r} has two states named {name!r}")

    def _state_id(self, name: str) -> int:
        if not self.running:
            return 0
        try:
            return self.task.state_ids[self.uid, name]
        except KeyError:
            raise StateError(
                f"the job has no state {name!r} for operator {self.uid!r}: declare the state in every call of open"
            ) from None

    def use_key(self, key: Any) -> None:
        """Sets the current key without a record."""
        task = self.task
        self.key, self.keyless = key, False
        for table in self.tables:
            if key not in table.entries:
                task.fetch([(table, [key]) for table in self.tables if key not in table.entries])
            table.current = table.entries[key]
            if task.undo is not None:
                task.undo.entry(table, table.current)

    def has_key(self) -> bool:
        """Reports whether the states have a current key. The operator must have a state."""
        return self.tables[-1].current is not NO_ENTRY

    def current_key(self) -> Any:
        key = self.held_key()
        return self.keys.give(key[1] if self.task and self.task.copy.co_partitioned else key)

    def has_null_key(self) -> bool:
        """Reports whether the current key is None, which matches nothing in a join."""
        return self.keys.has_null and self.current_key() is None

    def encoded_key(self) -> bytes:
        key = self.held_key()
        return self.keys.codec.encode(key[1] if self.task.copy.co_partitioned else key)

    def held_key(self) -> Any:
        return self.tables[0].current.key if len(self.tables) == 1 else self.key


def seen_key_types(operators: Iterable[Operator]) -> list[job.KeyType]:
    """Returns the key types of the operators' states (6.12)."""
    return [job.KeyType(operator_uid=one.uid, type=one.keys.stored) for one in operators if one.tables and one.keys.stored]

"""The stand-in for a node in `holdfast.testing`. It stores state and timers, and validates new versions of a program."""

from __future__ import annotations

import struct
from typing import Any

from ._proto import job_pb2 as job
from ._proto import operator_pb2 as pb
from .engine.chain.timerkeys import TimerKey
from .engine.chain.timerqueue import Due
from .engine.chain.waiting import WAITING
from .engine.slot.slot import LIMITS
from .engine.state.workingcopy import Elements, Missing, Table, Values, WorkingCopy
from .engine.statecodec.codec import chunk
from .errors import JobProgramError

_INT64 = struct.Struct("<q")


class TestNode:
    """Stores values as of the last restart, and timers as soon as they are set."""

    __test__ = False  # for pytest

    def __init__(self) -> None:
        self.spec = job.JobSpec()
        self.ids: dict[tuple[str, str], int] = {}  # the ids of all states of any version, by operator and name
        self.values: dict[int, dict[Any, bytes]] = {}
        self.timers: dict[int, set[bytes]] = {}
        self.closed: dict[str, int] = {}  # by operator, the last ms of the windows that an earlier version discarded

    def deploy(self, spec: job.JobSpec, watermark: int, data_time: int) -> None:
        """Deploys the first version of the program, or a new version at the given times. Rejects a version whose operators or
        states do not fit the previous version. Unlike a cluster, it does not compare the fields of classes."""
        new = {operator.uid: operator for operator in spec.operators}
        for old in self.spec.operators:
            _check_version(old, new.get(old.uid, job.Operator()))
        for old in self.spec.operators:
            if (was := old.definition).HasField("windows") and not (was.windows.processing_time or was.windows.count):
                last = data_time - was.allowed_lateness_ms - was.data_time_lag_ms
                self.closed[old.uid] = max(last, self.closed.get(old.uid, -(1 << 63)))
        self.spec = spec
        for operator in spec.operators:
            for state in operator.states:
                if (operator.uid, state.name) not in self.ids and not state.only_if_restored:
                    self.add_state(operator.uid, state.name, timers=state.kind == job.STATE_KIND_TIMERS)

    def add_state(self, uid: str, name: str, timers: bool = False) -> int:
        number = self.ids[uid, name] = len(self.ids)
        if timers:
            self.timers[number] = set()
        else:
            self.values[number] = {}
        return number

    def assign(self, key_types: list[job.KeyType]) -> pb.Assign:
        """Returns an assignment in which a single subtask runs all operators."""
        return pb.Assign(
            parallelism=1, event_time=True, data_time=True, withdrawals=True, checkpoints_enabled=True,
            strict_time=self.spec.strict_time,
            state_ids=[pb.StateId(operator_uid=uid, state_name=name, id=number) for (uid, name), number in self.ids.items()],
            closed_windows=[pb.ClosedWindows(operator_uid=uid, through_ms=last) for uid, last in self.closed.items()],
            key_types=key_types,
        )

    def fetch(self, missing: Missing) -> None:
        for table, keys in missing:
            stored, held = self.values[table.state_id], list(keys)
            table.load(held, [table.kind.load(b"\1", [len(stored[k])], stored[k])[0] if k in stored else None for k in held], 0)

    def due(self, table: Table, until: int | None, after: bytes) -> Due:
        last = table.copy.now() if until is None else until
        times = {key: TimerKey.decode(key).timestamp for key in sorted(self.timers[table.state_id]) if key > after}
        return Due([key for key, time in times.items() if time <= last], [], next((t for t in times.values() if t > last), None))

    def flush(self, copy: WorkingCopy) -> None:
        """Accepts or rejects the changes of a flush."""
        copy.write_held_back()
        for table in copy.tables:
            for entry in table.dirty if table.state_id in self.timers else ():
                (self.timers[table.state_id].discard if entry.value is None else self.timers[table.state_id].add)(entry.key)
        for changes in copy.take():
            changes.pack(LIMITS)
            changes.table.acknowledged = changes.generation

    def keep(self, copy: WorkingCopy) -> None:
        """Stores all values, as a checkpoint would."""
        for table in copy.tables:
            stored = self.values.get(table.state_id, {})
            for key, entry in table.entries.items() if table.state_id in self.values else ():
                stored.pop(key, None)
                if entry.value is not None:
                    stored[key] = _stored(table.kind, entry.value)


def _stored(kind: Any, held: Any) -> bytes:
    """Returns a value in the form in which a node stores it."""
    encode = kind.codec.encode
    if isinstance(kind, Values):
        return _INT64.pack(held[0]) + encode(held[1]) if kind.timed else encode(held)
    time = _INT64.pack if kind.timed else lambda _: b""
    if isinstance(kind, Elements):
        return b"".join(time(at) + chunk(encode(value)) for at, value in held)
    return b"".join(time(at) + chunk(key) + chunk(encode(value)) for key, (at, value) in sorted(held.items()))


def _serves_timers(state: job.StateDescriptor) -> bool:
    return state.kind == job.STATE_KIND_TIMERS or state.name == WAITING


def _check_version(old: job.Operator, new: job.Operator) -> None:
    """Refuses a version that cannot take over the state of an operator."""
    was, now = old.definition, new.definition
    kinds = {aggregate.name: aggregate.kind for aggregate in was.aggregates}
    states = {state.name: (state.kind, state.type) for state in new.states}
    lost = [s.name for s in old.states if not s.only_if_restored and not _serves_timers(s) and s.name not in states]
    retyped = [s.name for s in old.states if states.get(s.name, (s.kind, s.type)) != (s.kind, s.type)]
    rewrapped = set(was.wrapped_states) ^ set(now.wrapped_states)
    changes = {
        f"it lacks the state {', '.join(lost)}": lost,
        "the kind of the operator has changed": was.kind != now.kind,
        "its windows have changed": was.windows != now.windows,
        "it has become a left join": now.left_outer and not was.left_outer,
        "it has become a full outer join": now.right_outer and not was.right_outer,
        "the declared type of its values has changed": any(s.name in rewrapped for s in old.states),
        "an aggregate has another kind": any(kinds.get(one.name, one.kind) != one.kind for one in now.aggregates),
    }
    if changed := next((what for what, found in changes.items() if found), None):
        raise JobProgramError(f"a cluster refuses this version, unless the state of operator {old.uid!r} is dropped: {changed}")
    if retyped or any(state.migrates for state in new.states) != any(state.migrates for state in old.states):
        raise JobProgramError(f"the type of a state of operator {old.uid!r} has changed: testing such a change needs a cluster")

"""Tests of functions without a cluster.

    from holdfast.testing import StreamTest

    def test_counts_each_word():
        test = StreamTest(lambda words: words.key_by(str).flat_map(counter))
        test.send("a", "b", "a")
        assert test.output() == ["a 1", "b 1", "a 2"]

The functions run as in a job, with the same types of state, limits and timers. No node is asked, and time passes when the test
says so."""

from __future__ import annotations

import inspect
import struct
from collections.abc import Callable
from datetime import datetime
from typing import Any

from ._proto import job_pb2 as job
from ._proto import operator_pb2 as pb
from .codec import chunk
from .copies import copied
from .datastream import DataStream
from .environment import StreamExecutionEnvironment
from .errors import JobProgramError
from .graph import Node
from .operators import Operator
from .sinks import Output, Published
from .slot import LIMITS
from .stages import Stage
from .state import MapState, ValueState
from .task import Task
from .timekeeper import Due
from .timerkeys import TimerKey
from .timers import BEGIN_OF_TIME, END_OF_TIME, TimeDomain
from .timewindows import Duration, milliseconds
from .watermarks import millis
from .workingcopy import NO_ENTRY, Elements, Missing, Table, Values, WorkingCopy

_INT64 = struct.Struct("<q")


class _Source:
    """Where the values of a test come from."""

    def spec(self) -> job.SourceSpec:
        return job.SourceSpec()


class _Record:
    """A value of a test, as a record of a source."""

    __slots__ = ("given", "time", "at")

    def __init__(self, given: Any, time: int, at: int) -> None:
        self.given, self.time, self.at = given, time, at

    def timestamp(self) -> tuple[int, int]:
        return 1, self.time

    def topic(self) -> str:
        return "test"

    def partition(self) -> int:
        return 0

    def offset(self) -> int:
        return self.at

    def key(self) -> None:
        return None

    def headers(self) -> None:
        return None


class _Copy(WorkingCopy):
    """Keyed state with the clock of a test."""

    def __init__(self, test: StreamTest) -> None:
        super().__init__(1 << 62, False, divides=True)
        self._test = test

    def host_ms(self) -> int:
        return self._test.now


class _Results(Output):
    """What comes out at an end of the stream, and when."""

    def __init__(self, test: StreamTest) -> None:
        self.rows: list[tuple[Any, int | None]] = []
        self._test = test

    def put(self, value: Any) -> None:
        self.rows.append((copied(value), self._test.time()))

    def take(self) -> list[tuple[Any, int | None]]:
        rows, self.rows[:] = self.rows[:], []
        return rows


class _Node:
    """Keeps what a node would: values since the last restart, and timers since they were set."""

    def __init__(self, spec: job.JobSpec) -> None:
        self.state_ids: list[pb.StateId] = []
        self.values: dict[int, dict[Any, bytes]] = {}
        self.timers: dict[int, set[bytes]] = {}
        for operator in spec.operators:
            for state in operator.states:
                number = len(self.state_ids)
                self.state_ids.append(pb.StateId(operator_uid=operator.uid, state_name=state.name, id=number))
                if state.kind == job.STATE_KIND_TIMERS:
                    self.timers[number] = set()
                else:
                    self.values[number] = {}

    def fetch(self, missing: Missing) -> None:
        for table, keys in missing:
            stored, held = self.values[table.state_id], list(keys)
            table.load(held, [table.kind.load(b"\1", [len(stored[k])], stored[k])[0] if k in stored else None for k in held], 0)

    def due(self, table: Table, until: int | None, after: bytes) -> Due:
        last = table.copy.now() if until is None else until
        times = {key: TimerKey.decode(key).timestamp for key in sorted(self.timers[table.state_id]) if key > after}
        return Due([key for key, time in times.items() if time <= last], [], next((t for t in times.values() if t > last), None))

    def flush(self, copy: WorkingCopy) -> None:
        """Takes what has changed, or refuses it."""
        for table in copy.tables:
            for entry in table.dirty if table.state_id in self.timers else ():
                (self.timers[table.state_id].discard if entry.value is None else self.timers[table.state_id].add)(entry.key)
        for changes in copy.take():
            changes.pack(LIMITS)
            changes.table.acknowledged = changes.generation

    def keep(self, copy: WorkingCopy) -> None:
        """Stores all values, as a checkpoint has them."""
        for table in copy.tables:
            stored = self.values.get(table.state_id, {})
            for key, entry in table.entries.items() if table.state_id in self.values else ():
                stored.pop(key, None)
                if entry.value is not None:
                    stored[key] = _stored(table.kind, entry.value)


class StreamTest:
    """A part of a program in a test.

    `build` gets a stream, or one for each of its parameters, and returns what is looked at: a stream, or several. The lines in it
    are those of the program. Values are sent as they are, in place of what a deserializer makes of records.

    `clock` is the time at which the test begins, in ms since 1970 or as a datetime. Values have the time of the clock where
    `send` names none."""

    def __init__(self, build: Callable[..., Any], clock: int | datetime = 0) -> None:
        self.now, self._reached = millis(clock), BEGIN_OF_TIME
        self._env, self._results = StreamExecutionEnvironment("unix:nowhere"), []  # type: ignore[var-annotated]
        sources = [DataStream(self._env, self._env.add(Node(name, "Source", source=_Source()))) for name in _names(build)]
        self._sources = [stream._node for stream in sources]
        seen = build(*sources)
        for stream in seen if isinstance(seen, tuple) else (seen,):
            self._look_at(stream)
        self._node = _Node(self._env.job_spec("test"))
        self._begin({})

    def _look_at(self, stream: Any) -> None:
        if not isinstance(stream, DataStream):
            raise JobProgramError(f"a StreamTest looks at the stream that its function returns, and not at {stream!r}")
        results, node = _Results(self), Node(self._env.free_uid("seen"), "Sink")
        self._results.append(results)
        self._env.add(node).read(stream._without_keys())

        def build(task: Task, _: Any, behind: Stage | None) -> Any:
            if behind is not None:
                return results.put
            stage = Stage(Operator(node.uid, False, task), None, None)
            stage.call = results.put
            task.stages.append(stage)
            return stage.collect

        node.build = build

    def _begin(self, restored: dict[tuple[str, str], bytes]) -> None:
        assign = pb.Assign(parallelism=1, state_ids=self._node.state_ids, event_time=True)
        self._task = Task(assign, restored, _Copy(self), Published(assign, None, None, None), self._node.fetch)  # type: ignore
        self._task.ask_due, self._task.reuses_objects = self._node.due, self._env.reuses_objects
        self._heads = {node.uid: node.connect(self._task, None) for node in self._sources}

    # What happens

    def send(self, *values: Any, at: int | datetime | None = None, to: str = "") -> None:
        """Sends values to the stream, or to the one that the parameter `to` of the function has. `at` is their time, in ms since
        1970 or as a datetime: by default that of the clock."""
        if to and to not in self._heads or not to and len(self._heads) > 1:
            raise JobProgramError(f"the streams of this test are {', '.join(self._heads)}: name one with to=")
        time = self.now if at is None else millis(at)
        records = [_Record(value, time, i) for i, value in enumerate(values)]
        together = any(stage.whole for stage in self._task.stages)
        for batch in [records] if together else [[record] for record in records]:
            self._take(batch, self._heads[to or self._sources[0].uid])

    def _take(self, batch: list[_Record], head: Any) -> None:
        task = self._task
        task.deserialize, task.head = lambda records: [copied(record.given) for record in records], head
        if missing := task.collect(batch):
            task.fetch(missing)
            task.complete()
        task.run(0, len(batch), ())
        self._settle()

    def watermark(self, time: int | datetime) -> None:
        """Says that no older values are to come, which fires what is due until then."""
        self._reached = max(self._reached, millis(time))
        self._settle()

    def pass_time(self, duration: Duration) -> None:
        """Lets the clock go on, by a timedelta or a number of ms."""
        self.now += milliseconds("the time that passes", duration)
        self._settle()

    def end(self) -> None:
        """Ends the stream, and with it event time."""
        self.watermark(END_OF_TIME)

    def restart(self) -> None:
        """Goes on in another process, from a checkpoint: with all state and timers, and nothing that a function has in fields."""
        contents = {(state.operator_uid, state.state_name): state.content for state in self._task.snapshot(1)}
        self._node.keep(self._task.copy)
        self._task.close()
        self._begin(contents)
        self._settle()

    # What is to be seen

    def output(self, stream: int = 0, times: bool = False) -> list[Any]:
        """The values that have come out since the last call; where the function returned several streams, of one by its place.
        With `times` each is a pair with its time. What timers of one moment put out for several keys is in the order of a node,
        first those of shorter keys."""
        rows = self._results[stream].take()
        return rows if times else [value for value, _ in rows]

    def state(self, key: Any, uid: str = "") -> dict[str, Any]:
        """What a function keeps for a key, by the names of its states. The `uid` says which function, if there are several."""
        operator = self._keyed(uid)
        operator.hand(operator.keys.one(key), self._task)
        seen = {name: _shown(state) for name, state in operator.kept.items()}
        for table in operator.tables:
            table.current = NO_ENTRY
        return seen

    def timers(self, key: Any, uid: str = "", domain: TimeDomain | None = None, name: str | None = None) -> list[int]:
        """The times for which a function has set timers for a key: all, or those of a domain or a name."""
        operator = self._keyed(uid)
        _, held = operator.keys.pack([operator.keys.one(key)])
        of = [timers.table.state_id for its, timers in operator.time.timers.items() if domain in (None, its)]
        found = [TimerKey.decode(timer) for state in of for timer in self._node.timers[state]]
        return sorted(timer.timestamp for timer in found if timer.key == held and name in (None, timer.name))

    def time(self) -> int | None:
        """That of the value in hand, or of the timer."""
        return self._task.timestamp()

    @property
    def late_records(self) -> int:
        """How many values came too late for windows and joins since the last restart."""
        return self._task.late_records

    def _keyed(self, uid: str) -> Operator:
        found = [operator for operator, _ in self._task.functions if operator.keyed and uid in ("", operator.uid)]
        if len(found) != 1:
            known = ", ".join(operator.uid for operator, _ in self._task.functions if operator.keyed) or "none"
            raise JobProgramError(f"name one function with keys by its uid: {known}")
        return found[0]

    def _settle(self) -> None:
        """Fires what is due, and lets the node have what has changed."""
        self._node.flush(self._task.copy)
        self._task.time.tick()
        self._task.time.advance(self._reached)
        self._node.flush(self._task.copy)


def _names(build: Callable[..., Any]) -> list[str]:
    names = list(inspect.signature(build).parameters)
    if not names:
        raise JobProgramError("the function of a StreamTest takes a stream, or several")
    return names


def _shown(state: Any) -> Any:
    if isinstance(state, ValueState):
        return state.value()
    return dict(state.items()) if isinstance(state, MapState) else state.get()


def _stored(kind: Any, held: Any) -> bytes:
    """A value as a node has it."""
    encode = kind.codec.encode
    if isinstance(kind, Values):
        return _INT64.pack(held[0]) + encode(held[1]) if kind.timed else encode(held)
    time = _INT64.pack if kind.timed else lambda _: b""
    if isinstance(kind, Elements):
        return b"".join(time(at) + chunk(encode(value)) for at, value in held)
    return b"".join(time(at) + chunk(key) + chunk(encode(value)) for key, (at, value) in sorted(held.items()))

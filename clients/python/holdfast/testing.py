"""Tests of functions without a cluster.

    from holdfast.testing import StreamTest

    def test_counts_each_word():
        test = StreamTest(lambda words: words.key_by(str).flat_map(counter))
        test.send("a", "b", "a")
        assert test.output() == ["a 1", "b 1", "a 2"]

The functions run as in a job, with the same types of state, limits, timers and policies for errors. No node is involved, and time
passes only when the test advances it."""

from __future__ import annotations

import inspect
from collections import defaultdict
from collections.abc import Callable
from datetime import datetime
from typing import Any, NamedTuple

from ._proto import job_pb2 as job
from .datastream import DataStream
from .engine.chain.graph import Node
from .engine.chain.operators import Operator, seen_key_types
from .engine.chain.shortcuts import takes_shortcuts
from .engine.chain.stages import Stage
from .engine.chain.task import Task
from .engine.chain.timerkeys import TimerKey
from .engine.chain.waiting import WAITING
from .engine.records.failures import Failed, Unit
from .engine.records.stamps import Stamp, Withdrawal
from .engine.slot.slot import LIMITS
from .engine.slot.splittimes import SplitTimes
from .engine.state.workingcopy import NO_ENTRY, WorkingCopy
from .engine.statecodec.copies import copied
from .engine.transport.sinks import Output, Published
from .environment import StreamExecutionEnvironment
from .errors import JobProgramError, StateError
from .state import MapState, ValueState
from .testnode import TestNode
from .timers import BEGIN_OF_TIME, END_OF_TIME, TimeDomain
from .timewindows import Duration, milliseconds
from .watermarks import millis

COUNTS = "records_in", "records_out", "late", "late_emitted", "skipped", "dead_lettered", "revised"


class DeadLetter(NamedTuple):
    """A record that a job would write to its dead-letter topic."""

    unit: str
    """record, window, pair or timer."""
    operator: str
    """The uid of the operator whose code failed."""
    value: Any
    """The value that was sent. For the other units, a dict with the key and the content that failed."""
    error: BaseException


class _Source:
    """The source of a test's values."""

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

    def value(self) -> bytes:
        return repr(self.given).encode(errors="replace")

    def key(self) -> None:
        return None

    def headers(self) -> None:
        return None


class _Copy(WorkingCopy):
    """Keyed state with the clock of a test."""

    def __init__(self, test: StreamTest) -> None:
        super().__init__(1 << 62, False)
        self._test, self.value_bytes = test, LIMITS.value_bytes

    def host_ms(self) -> int:
        return self._test.now


class _Row(NamedTuple):
    """An emitted value, or a withdrawal."""

    value: Any
    time: int | None
    stamp: Stamp | None


class _Results(Output):
    """Collects the values at one end of the stream, with their times."""

    def __init__(self, test: StreamTest) -> None:
        self.rows: list[_Row] = []
        self.stamped = False
        self._test, self._taken = test, 0

    def put(self, value: Any) -> None:
        label = self._test._task.current_label() if self.stamped else None
        self.rows.append(_Row(copied(value), self._test.time(), label.stamp if label else None))

    def withdraw(self, withdrawal: Withdrawal) -> None:
        self.rows.append(_Row(None, withdrawal.time, withdrawal.stamp))

    def take(self) -> list[_Row]:
        rows, self._taken = self.rows[self._taken :], len(self.rows)
        return [row for row in rows if not (row.stamp and row.stamp.withdrawal)]

    def standing(self) -> list[_Row]:
        withdrawn = {row.stamp.origin: row.stamp.version for row in self.rows if row.stamp and row.stamp.withdrawal}
        return [row for row in self.rows if row.stamp is None or row.stamp.version > withdrawn.get(row.stamp.origin, -1)]


class _Letters:
    """Keeps the dead letters of a test."""

    def __init__(self) -> None:
        self.outputs: list[Output] = []
        self.rows: list[DeadLetter] = []

    def put(self, record: Any, why: Failed) -> None:
        if isinstance(record, Unit):
            self.rows.append(DeadLetter(record.kind, why.operator, {"key": record.key} | record.content, why.error))
        else:
            self.rows.append(DeadLetter("record", why.operator, record.given, why.error))

    def close(self) -> None:
        pass


class StreamTest:
    """Runs a part of a program in a test, without a cluster.

    `build` gets one stream for each of its parameters, and returns the stream or streams to inspect. The body of `build` is the
    code of the program. Values are sent as they are, instead of being deserialized from records.

    `clock` is the time at which the test begins, in ms since 1970 or as a datetime. Values get the clock's time unless `send` is
    given a time. `configure` gets the environment, for settings such as `env.on_record_error(skip())` and
    `env.enable_strict_time()`.

    Values do not advance the watermark. On a cluster, the watermark follows the values a few ms later. So if a value is more out
    of order than the watermark strategy allows, timing decides whether the value is late. The log names the first such value.
    Call `watermark` to test either outcome."""

    def __init__(
        self, build: Callable[..., Any], clock: int | datetime = 0,
        configure: Callable[[StreamExecutionEnvironment], Any] = lambda env: None,
    ) -> None:
        self.now, self._reached, self._data_time = millis(clock), BEGIN_OF_TIME, BEGIN_OF_TIME
        self._configure, self._node, self._letters = configure, TestNode(), _Letters()
        self._results: list[_Results] = []
        self._loading = True  # values wait for the tables of joins
        self._sent: dict[str, int] = {}  # the number of values sent to each source
        self._before: list[job.OperatorTotals] = []  # the totals of the attempts before the last restart
        self._deploy(build)
        self._begin({}, [])

    def _deploy(self, build: Callable[..., Any]) -> None:
        env = StreamExecutionEnvironment("unix:nowhere")
        self._configure(env)
        sources = [DataStream(env, env.add(Node(name, "Source", source=_Source()))) for name in _names(build)]
        seen = build(*sources)
        for number, stream in enumerate(seen if isinstance(seen, tuple) else (seen,)):
            self._look_at(env, stream, number)
        for node in env._nodes:
            if node.built_in is not None or node.declares_sql():
                raise JobProgramError(f"the operator {node.uid!r} is built into the nodes, and needs a cluster")
        self._node.deploy(env.job_spec("test", letter_sinks=False), self._reached, self._data_time)
        self._env, self._sources = env, [stream._node for stream in sources]

    def _look_at(self, env: StreamExecutionEnvironment, stream: Any, number: int) -> None:
        if not isinstance(stream, DataStream):
            raise JobProgramError(f"the function of a StreamTest must return a stream, not {stream!r}")
        if number == len(self._results):
            self._results.append(_Results(self))
        results, node = self._results[number], Node(env.free_uid("seen"), "Sink")
        env.add(node).read(stream.with_revisions()._without_keys())
        node.flow.takes_withdrawals = True

        def build(task: Task, _: Any, behind: Stage | None) -> Any:
            task.withdrawals.takers[node.uid], results.stamped = results.withdraw, bool(node.flow.provisional)
            if results not in task.outputs:
                task.outputs.append(results)
            if behind is not None:
                return results.put
            stage = Stage(Operator(node.uid, False, task), None, None)
            stage.call = results.put
            task.stages.append(stage)
            return stage.collect

        node.build = build

    def _begin(self, restored: dict[tuple[str, str], bytes], key_types: list[job.KeyType]) -> None:
        assign = self._node.assign(key_types)
        task = self._task = Task(assign, restored, _Copy(self), Published(assign, None, None, None), self._node.fetch)  # type: ignore
        task.ask_due, task.reuses_objects, task.units.sleep = self._node.due, self._env.reuses_objects, self._sleep
        task.ask_in_record, task.is_restored = self._node.due, bool(self._before)
        task.takes_shortcuts = takes_shortcuts("test")
        self._heads = {node.uid: node.connect(task, None) for node in self._sources}
        self._env._policies().apply(task, "test", lambda _: self._letters)
        specs = {operator.uid: operator for operator in self._node.spec.operators}
        ordered = any(spec.HasField("definition") for spec in specs.values())
        self._times = {
            node.uid: SplitTimes(task, node.uid, specs[node.uid].watermarks.max_out_of_orderness_ms, with_clock=False)
            for node in self._sources if ordered and specs[node.uid].HasField("watermarks") and not node.is_table
        }
        self._settle()

    def _sleep(self, seconds: float) -> None:
        """Advances the test's clock by the pause before a retry."""
        self.now += round(seconds * 1000)

    # What happens

    def send(self, *values: Any, at: int | datetime | None = None, to: str = "") -> None:
        """Sends values to the stream, or to the function's parameter named `to`. `at` is the values' timestamp, in ms since 1970
        or as a datetime, and defaults to the test's clock. The values of one call form a batch, which revises a window at most
        once."""
        if to and to not in self._heads or not to and len(self._heads) > 1:
            raise JobProgramError(f"the streams of this test are {', '.join(self._heads)}: name one with to=")
        time, to = self.now if at is None else millis(at), to or self._sources[0].uid
        first = self._sent.get(to, 0)
        records, self._sent[to] = [_Record(value, time, i) for i, value in enumerate(values, first)], first + len(values)
        together = any(stage.whole for stage in self._task.stages) or self._task.chooses_key_type()
        for batch in [records] if together and records else [[record] for record in records]:
            self._take(batch, to)
        self._task.time.revise()
        self._node.flush(self._task.copy)

    def _take(self, batch: list[_Record], source: str) -> None:
        task, done = self._task, 0
        task.deserialize, task.head, task.uid = lambda records: [copied(r.given) for r in records], self._heads[source], source
        missing = task.collect(batch, sum(self._sent.values()) - self._sent[source] + batch[0].at)
        if missing:
            try:
                list(task.copy.requests(missing, LIMITS))
            except StateError:  # a key is too large, or cannot be stored
                missing = task.without_bad_keys(LIMITS.key_bytes)
            task.fetch(missing)
            task.complete()
        while done < len(batch):
            done = task.run(done, len(batch) if any(stage.whole for stage in task.stages) else done + 1, ())
            self._node.flush(task.copy)
            task.time.tick()
        if source in self._times:
            self._times[source].note(0, len(batch))

    def watermark(self, time: int | datetime, data_time: int | datetime | None = None) -> None:
        """Advances the watermark, which fires the timers and windows that are due by then.

        `data_time` simulates a watermark that the clock has advanced, as during a pause of the producer, while the records have
        only reached `data_time`. Values between the two times then revise the results of their windows. Keyed functions after
        those windows, and timers after `final`, wait until `data_time` catches up or `pass_time` ends their wait."""
        if data_time is not None and self._env.strict_time:
            raise JobProgramError("in strict time the clock does not move the watermark: leave data_time out")
        self._reached = max(self._reached, millis(time))
        self._data_time = max(self._data_time, min(millis(time if data_time is None else data_time), self._reached))
        self._loading = False
        self._settle()

    def pass_time(self, duration: Duration) -> None:
        """Advances the clock by a timedelta or a number of ms."""
        self.now += milliseconds("the time that passes", duration)
        self._loading = False
        self._settle()

    def end(self) -> None:
        """Ends the stream, and with it event time."""
        self.watermark(END_OF_TIME)

    def restart(self, build: Callable[..., Any] | None = None) -> None:
        """Simulates a restart from a checkpoint: state and timers survive, but the fields of functions do not. With `build`,
        the job continues with a new version of the program. Raises JobProgramError if that version lacks a state, changes a
        state's type, or changes an operator so that its state no longer fits. Only a cluster compares the fields of classes."""
        task = self._task
        contents = {(state.operator_uid, state.state_name): state.content for state in task.snapshot(1)}
        if build is not None:
            self._deploy(build)
        self._node.keep(task.copy)
        self._before += task.totals.proto()
        key_types = seen_key_types(operator for operator, _ in task.functions)
        task.close()
        self._begin(contents, key_types)
        self._task.copy.arrivals = task.copy.arrivals  # the clock of a test may not advance

    # Inspecting the results

    def output(self, stream: int = 0, times: bool = False) -> list[Any]:
        """Returns the values emitted since the last call. If the function returned several streams, pass the index of a stream.
        With `times`, each value is paired with its time. Timers of the same moment fire in a node's order, shorter keys first.

        The tables of joins count as read when the test first looks at output or state, or moves time. At that point, the values
        sent earlier are joined with the newest rows."""
        self._finish_loading()
        return [row[:2] if times else row.value for row in self._results[stream].take()]

    def standing(self, stream: int = 0) -> list[Any]:
        """Returns all values emitted since the test began, without those that have been withdrawn. These are the values that an
        upsert table would contain.
        """
        self._finish_loading()
        return [row.value for row in self._results[stream].standing()]

    def state(self, key: Any, uid: str = "") -> dict[str, Any]:
        """Returns the states that a function keeps for a key, by name. If there are several functions, `uid` selects one."""
        self._finish_loading()
        operator = self._keyed(uid)
        operator.use_key(operator.keys.one(key))
        seen = {name: _shown(state) for name, state in operator.kept.items() if name != WAITING}
        for table in operator.tables:
            table.current = NO_ENTRY
        return seen

    def timers(self, key: Any, uid: str = "", domain: TimeDomain | None = None, name: str | None = None) -> list[int]:
        """Returns the times for which a function has set timers for a key, optionally only those of one domain or name."""
        operator = self._keyed(uid)
        _, held = operator.keys.pack([operator.keys.one(key)])
        of = [timers.table.state_id for its, timers in operator.time.timers.items() if domain in (None, its)]
        found = [TimerKey.decode(timer) for state in of for timer in self._node.timers[state]]
        return sorted(timer.timestamp for timer in found if timer.key == held and name in (None, timer.name))

    def time(self) -> int | None:
        """Returns the timestamp of the current value or timer."""
        return self._task.timestamp()

    @property
    def late_records(self) -> int:
        """Returns how many values were too late for windows and joins since the last restart."""
        return sum(totals.late + totals.late_emitted for totals in self._task.totals.proto())

    def dead_letters(self) -> list[DeadLetter]:
        """Returns the dead letters written since the last call."""
        self._finish_loading()
        rows, self._letters.rows = self._letters.rows, []
        return rows

    def totals(self, uid: str) -> dict[str, int]:
        """Returns an operator's totals since the test began, as `holdfast describe` shows them: records_in, records_out, late,
        late_emitted, skipped, dead_lettered and revised. The uid of a source is the name of the corresponding parameter of
        `build`."""
        found = self._totals(uid)
        return {name: sum(getattr(totals, name) for totals in found) for name in COUNTS}

    def metrics(self) -> dict[str, float]:
        """Returns the metrics of all functions since the last restart, keyed by their dot-separated groups and names. A histogram
        appears as NAME.count and NAME.sum. Metrics of the same name in several functions are added up."""
        self._finish_loading()
        self._task.metrics.read_gauges(every=0)
        values: defaultdict[str, float] = defaultdict(int)
        for metric in self._task.metrics.proto():
            name = f"{metric.group}.{metric.name}" if metric.group else metric.name
            if metric.HasField("histogram"):
                values[f"{name}.count"] += sum(metric.histogram.counts)
                values[f"{name}.sum"] += metric.histogram.sum
            else:
                values[name] += metric.counter or metric.gauge
        return dict(values)

    def notices(self, uid: str) -> dict[str, str]:
        """Returns the notices that `holdfast describe` would show for an operator, by kind, such as late, failed or revised."""
        return {notice.kind: notice.text for totals in reversed(self._totals(uid)) for notice in totals.notices}

    def _totals(self, uid: str) -> list[job.OperatorTotals]:
        self._finish_loading()
        every = [*self._before, *self._task.totals.proto()]
        if not (found := [totals for totals in every if totals.operator_uid == uid]):
            known = ", ".join(dict.fromkeys(totals.operator_uid for totals in every))
            raise JobProgramError(f"no operator has the uid {uid!r}; the uids are {known}")
        return found

    def _finish_loading(self) -> None:
        if self._loading and any(operator.time.loading for operator, _ in self._task.functions) and self._sent:
            self._loading = False
            self._settle()

    def _keyed(self, uid: str) -> Operator:
        found = [operator for operator, _ in self._task.functions if operator.keyed and uid in ("", operator.uid)]
        found = [operator for operator in found if operator.flow.hold is None] or found
        if len(found) != 1:
            known = ", ".join(operator.uid for operator, _ in self._task.functions if operator.keyed) or "none"
            raise JobProgramError(f"give the uid of one keyed function: {known}")
        return found[0]

    def _settle(self) -> None:
        """Fires the due timers, and flushes all changes to the node."""
        self._node.flush(self._task.copy)
        self._task.time.advance(self._reached, self._data_time, self._loading)
        self._task.time.tick()
        self._node.flush(self._task.copy)


def _names(build: Callable[..., Any]) -> list[str]:
    names = list(inspect.signature(build).parameters)
    if not names:
        raise JobProgramError("the function of a StreamTest must take one or more streams")
    return names


def _shown(state: Any) -> Any:
    if isinstance(state, ValueState):
        return state.value()
    return dict(state.items()) if isinstance(state, MapState) else state.get()

"""A chain's output for other subtasks (docs/internals/protocol.md, 14.3)."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import accumulate, pairwise, repeat
from operator import add
from typing import Any

from holdfast._proto import operator_pb2 as pb
from holdfast.engine.edgecodec.crossing import Crossing, Pickled, Reread
from holdfast.engine.records.origins import Came, Origins
from holdfast.engine.records.stamps import Label, Withdrawal
from holdfast.engine.state.workingcopy import Missing
from holdfast.engine.statecodec.keys import Keys
from holdfast.engine.transport.session import Inbox
from holdfast.engine.transport.sinks import BATCH_BYTES, RECORD_BYTES, Output, Published
from holdfast.errors import USER_CODE, TooLargeError, blame

from .lanes import Lane
from .operators import Operator
from .stages import Each, Stage
from .task import Task
from .timerkeys import SIGN

WIDEST = 4  # the maximum size of a character in bytes
SIZED = str, bytes  # held types whose len() approximates their size; all others are numbers
BY_KEY = -1  # used instead of a subtask index
WITHDRAWALS = 2048  # in a batch


class EdgeOutput(Output):
    """Buffers the records of one edge as columns for the host. Keys and values are in their held form."""

    def __init__(self, edge: pb.EdgeId, codec: Crossing, keys: Keys | None, origins: Origins, stamped: bool = False) -> None:
        self._edge, self._codec, self._keys_of, self._origins, self._stamped = edge, codec, keys, origins, stamped
        self._clear()

    def _clear(self) -> None:
        self.rows: list[Any] = []
        self._keys: list[Any] = []
        self._targets: list[int] = []
        self._came = Came([], [], [])
        self._ends: list[int] = []  # the ends of the complete batches
        self._bytes = 0  # of the newest
        self._room = 0  # the size limit of a batch, when `add_one` last looked it up

    def __len__(self) -> int:
        return len(self.rows)

    def open(self, published: Published, inbox: Inbox) -> None:
        self._published, self._inbox = published, inbox
        published.outputs.append(self)
        published.moves = True

    def add(self, values: Sequence[Any], keys: Sequence[Any], targets: Sequence[int], size: int, came: Came) -> None:
        """Emits records, given their total size in bytes."""
        if self.rows and self._bytes + size > self._published.room:
            self._end_batch()
        self.rows += values
        self._keys += keys
        self._targets += targets
        for column, more in zip(self._came, came):
            column += more
        self._bytes += size

    def add_one(self, value: Any, key: Any, target: int | None, size: int, came: tuple[int, Any, int]) -> None:
        """Emits one record. Its key and its target are None if the edge has none."""
        if self._bytes + size > self._room:
            self._room = self._published.room
            if self.rows and self._bytes + size > self._room:
                self._end_batch()
        self.rows.append(value)
        if key is not None:
            self._keys.append(key)
        if target is not None:
            self._targets.append(target)
        times, splits, offsets = self._came
        times.append(came[0])
        splits.append(came[1])
        offsets.append(came[2])
        self._bytes += size

    def room(self) -> int:
        """Returns the bytes left in the newest batch."""
        return self._published.room - self._bytes

    def _end_batch(self) -> None:
        self._ends.append(len(self.rows))
        self._bytes = 0
        self._inbox.put(None, "batch")  # the batch is sent after the current record, which may still fail

    def cut(self, length: int) -> None:
        if length < len(self.rows):
            if self._ends and self._ends[-1] > length:
                self._ends = [end for end in self._ends if end <= length]
                self._bytes = BATCH_BYTES  # possibly less, but the next record starts a new batch
            for column in (self.rows, self._keys, self._targets, *self._came):
                del column[length:]

    def send(self) -> None:
        """Sends all records."""
        self.send_complete()
        if self.rows:
            batch = self._columns(0, len(self.rows))
            self._clear()
            self._published.emit(pb.SinkOutput(edge_id=self._edge.id, batch=batch))

    def send_complete(self) -> None:
        """Sends the complete batches, and keeps the records of the newest."""
        if self._ends:
            batches = [self._columns(start, end) for start, end in pairwise([0, *self._ends]) if start < end]
            for column in (self.rows, self._keys, self._targets, *self._came):
                del column[: self._ends[-1]]
            self._ends = []
            for batch in batches:
                self._published.emit(pb.SinkOutput(edge_id=self._edge.id, batch=batch), full=True)

    def _columns(self, start: int, end: int) -> pb.OutputBatch:
        count, keys = end - start, b""
        key_lengths, (lengths, data) = [0] * count, self._codec.pack(self.rows[start:end])
        if self._keys_of is not None:
            key_lengths, keys = self._keys_of.pack(self._keys[start:end])
            key_lengths = [length + 1 for length in key_lengths]
        times, splits, offsets = (column[start:end] for column in self._came)
        return pb.OutputBatch(
            key_lengths=key_lengths, keys=keys, value_lengths=[length + 1 for length in lengths], values=data,
            timestamps_ms=times, partitions=self._targets[start:end], **self._origins.columns(splits, offsets, self._stamped),
        )


class EdgeWithdrawals(Output):
    """The withdrawals of one edge. They are sent after the edge's values, in separate batches."""

    def __init__(self, edge: pb.EdgeId, origins: Origins, by_origin: bool) -> None:
        self._edge, self._origins, self._by_origin = edge, origins, by_origin
        self.rows: list[Withdrawal] = []

    def __len__(self) -> int:
        return len(self.rows)

    def open(self, published: Published, inbox: Inbox) -> None:
        self._published, self._inbox = published, inbox
        published.outputs.append(self)

    def add(self, withdrawal: Withdrawal) -> None:
        self.rows.append(withdrawal)
        if len(self.rows) == WITHDRAWALS:
            self._inbox.put(None, "withdrawals")

    def send_complete(self) -> None:
        """Sends nothing, because a withdrawal must not overtake a value that the edge still keeps."""

    def send(self) -> None:
        rows, self.rows = self.rows, []
        for start in range(0, len(rows), WITHDRAWALS):
            self._published.emit(pb.SinkOutput(edge_id=self._edge.id, batch=self._columns(rows[start : start + WITHDRAWALS])))

    def _columns(self, rows: list[Withdrawal]) -> pb.OutputBatch:
        keys = b"".join(stamp.origin[:1] for stamp, _ in rows) if self._by_origin else b""
        return pb.OutputBatch(
            key_lengths=[2 if keys else 0] * len(rows), keys=keys, value_lengths=[0] * len(rows),
            timestamps_ms=[time for _, time in rows],
            **self._origins.columns([Label(stamp, False) for stamp, _ in rows], [0] * len(rows), True),
        )


class EdgeStage(Stage):
    """The stage at which values leave for another subtask. It handles whole batches, because each record's output is already
    known at the end of the collecting step.
    """

    has_own_keys = keyed_by_origin = False

    def __init__(
        self, task: Task, edge: pb.EdgeId, codec: Crossing, selector: Each | None, partitioner: Callable[[Any, int], int] | None,
        stamped: bool = False,
    ) -> None:
        super().__init__(Operator(edge.operator_uid, False, task), selector, None)
        self.grouped, self.certain = False, True
        self._edge, self._codec, self._partitioner = edge, codec, partitioner
        keys = self.operator.keys if selector is not None or self.has_own_keys else None
        self.output = EdgeOutput(edge, codec, keys, task.origins, stamped)
        task.outputs.append(self.output)
        if stamped:
            withdrawals = EdgeWithdrawals(edge, task.origins, self.keyed_by_origin)
            task.outputs.append(withdrawals)
            task.withdrawals.add(edge.from_uid, withdrawals.add)
        self.limits = task.published.limits
        # The fields of a protobuf message are slow to read, and `each` needs these for every value.
        self._from_uid, self._to_uid, self._key_bytes = edge.from_uid, edge.operator_uid, self.limits.key_bytes
        self._value_bytes = self.limits.message_bytes - self.limits.key_bytes - RECORD_BYTES
        self.targets: Sequence[int] = ()
        self._ends: list[int] = [0]  # the cumulative size of the values

    def collect(self, values: list[Any], records: Sequence[int]) -> None:
        task, targets, keys = self.task, [], []  # type: ignore[var-annotated]
        if self._partitioner is not None:
            targets, values, records = task.for_all(self._all_targets, self._target, values, records, self._edge.from_uid)
        if self.selector is not None:
            keys, values, records = task.for_all(self._all_keys, self._key, values, records, self._edge.operator_uid)
        hold_all = partial(self._hold_all, records)
        held, kept, records = task.for_all(hold_all, self._hold, values, records, self._edge.from_uid)
        if len(kept) < len(values):  # some cannot go
            keys = [] if self.selector is None else self._all_keys(kept)
            targets = [] if self._partitioner is None else self._all_targets(kept)
        self.values, self.keys, self.targets, self.records = held, keys, targets, records

    def clear(self) -> None:
        super().clear()
        self.targets = ()

    def _columns(self) -> list[Sequence[Any]]:
        return [self.values, self.keys, self.targets, self.records]

    def take_gathered(self, columns: list[list[Any]]) -> None:
        self.values, self.keys, self.targets, self.records = columns

    def leave_out(self, failed: Any) -> None:
        kept = [i for i, record in enumerate(self.records) if record not in failed]
        self.values, self.records = [self.values[i] for i in kept], [self.records[i] for i in kept]
        self.keys = [self.keys[i] for i in kept] if self.keys else []
        self.targets = [self.targets[i] for i in kept] if self.targets else []

    def look_up(self) -> Missing:
        """Measures the values, which are final now. An edge has no state to look up."""
        sizes = map(add, _sizes(self.values), repeat(RECORD_BYTES))
        self._ends = list(accumulate(map(add, sizes, _sizes(self.keys)) if self.keys else sizes, initial=0))
        return []

    def reach(self, start: int, stop: int) -> int:
        """Returns the end index of the records that fill one batch. The range includes at least one record."""
        last = self._fit(bisect_left(self.records, start))
        return stop if last >= len(self.records) else min(max(self.records[last], start + 1), stop)

    def _fit(self, first: int) -> int:
        """Returns the end index of the values that fit into one batch with the first value."""
        return max(bisect_right(self._ends, self._ends[first] + self.task.published.room) - 1, first + 1)

    def run(self, start: int, stop: int, inbox: Any) -> int:
        self._put(bisect_left(self.records, start), bisect_left(self.records, stop))
        return stop

    def run_one(self, i: int) -> None:
        self._put(i, i + 1)

    def _put(self, first: int, end: int) -> None:
        while first < end:
            last = min(self._fit(first), end)
            size, came = self._ends[last] - self._ends[first], self.task.origins.came(self.records[first:last])
            self.output.add(self.values[first:last], self.keys[first:last], self.targets[first:last], size, came)
            first = last

    def each(self, value: Any) -> None:
        """Takes a value from the current record of another stage."""
        uid = self._from_uid
        try:
            target = None if self._partitioner is None else self._target(value)
            held = self._codec.hold(value)
            key: Any = None
            size = len(held) if type(held) in SIZED else 8
            if size * WIDEST > self._value_bytes:
                self._check(held, value)
            uid = self._to_uid
            if self.selector is not None:
                key = self.selector(value)
                if not (type(key) is self.operator.keys.plain_text and len(key) <= self._key_bytes and key.isascii()):
                    key = self._held_key(key)
                size += len(key) if type(key) in SIZED else 8
            self.output.add_one(held, key, target, RECORD_BYTES + size, self.task.came())
        except USER_CODE as error:
            blame(error, uid)
            raise

    # With these methods, an edge whose values are pickled is an Outlet

    def is_outlet(self) -> bool:
        return type(self) is EdgeStage and type(self._codec) is Pickled and self._partitioner is None

    def room(self) -> int:
        return min(self.output.room(), self._value_bytes // WIDEST)

    def encoder(self, kind: type) -> Each:
        return self._codec.holder(kind)  # type: ignore[union-attr]

    def put_all(self, cells: list[Any], keys: list[Any], records: Sequence[int], came: Came) -> None:
        if keys:
            keys, _, _ = self.task.for_all(self._held_keys, self._held_key, keys, records, self._to_uid)
        self.values, self.keys = cells, keys
        self.look_up()
        fit = max(bisect_right(self._ends, self.output.room()) - 1, 0)  # keys may take more than the rest of the room
        self.output.add(cells[:fit], keys[:fit], (), self._ends[fit], Came(*(column[:fit] for column in came)))
        for i in range(fit, len(cells)):
            place = came.times[i], came.splits[i], came.offsets[i]
            self.output.add_one(cells[i], keys[i] if keys else None, None, self._ends[i + 1] - self._ends[i], place)

    def _held_keys(self, keys: list[Any]) -> list[Any]:
        are_text = set(map(type, keys)) == {self.operator.keys.plain_text}
        if are_text and max(map(len, keys)) <= self._key_bytes and "".join(keys).isascii():
            return keys
        return list(map(self._held_key, keys))

    # Each function below has two versions: one for a whole batch, which may fail on one of the values, and one for a single value

    def _all_keys(self, values: list[Any]) -> list[Any]:
        keys = self.operator.keys.select(self.selector, values)  # type: ignore[arg-type]
        if max(_sizes(keys), default=0) * WIDEST > self.limits.key_bytes:
            for key in keys:
                self._check_key(key)
        return keys

    def _key(self, value: Any) -> Any:
        return self._held_key(self.selector(value))  # type: ignore[misc]

    def _held_key(self, key: Any) -> Any:
        key = self.operator.keys.one(key)
        if not (type(key) is str and len(key) <= self._key_bytes and key.isascii()):
            self._check_key(key)
        return key

    def _check_key(self, key: Any) -> None:
        if type(key) is int and -SIGN <= key < SIGN:
            return
        ((size,), _), limit = self.operator.keys.pack([key]), self.limits.key_bytes
        if size > limit:
            raise TooLargeError(f"a key has {size} bytes, but at most {limit} are allowed")

    def _hold_all(self, records: Sequence[int], values: list[Any]) -> list[Any]:
        codec = self._codec
        if isinstance(codec, Reread) and codec.as_read and self._partitioner is None:
            held = codec.hold_rows(map(self.task.batch.__getitem__, records))
        else:
            held = codec.hold_all(values)
        if max(_sizes(held), default=0) > BATCH_BYTES:
            list(map(self._check, held, values))
        return held

    def _hold(self, value: Any) -> Any:
        held = self._codec.hold(value)
        if type(held) in SIZED and len(held) * WIDEST > self._value_bytes:
            self._check(held, value)
        return held

    def _check(self, held: Any, value: Any) -> None:
        most = self._value_bytes
        if type(held) in SIZED and len(held) * WIDEST > most:
            ((size,), _) = self._codec.pack([held])
            if size > most:
                key = "" if self.selector is None else f" with the key {self.selector(value)!r:.100}"
                where = f"it goes to the subtasks of operator {self._edge.operator_uid!r}"
                raise TooLargeError(f"a value{key} has {size} bytes, but at most {most} are allowed, since {where}")

    def _all_targets(self, values: list[Any]) -> list[int]:
        return list(map(self._target, values))

    def _target(self, value: Any) -> int:
        count = self._edge.parallelism
        target = self._partitioner(value, count)  # type: ignore[misc]
        if not 0 <= target < count:
            raise ValueError(f"the partitioner returned {target}, but there are only {count} subtasks, numbered from 0")
        return target


class OriginStage(EdgeStage):
    """The stage at which values leave for a hold without a key function. Provisional values are partitioned by their origin, and
    the other values keep their order.
    """

    has_own_keys = keyed_by_origin = True

    def _route(self, label: Label | None) -> tuple[bytes, int]:
        if label is not None and label.stamp is not None:
            return label.stamp.origin[:1], BY_KEY
        return b"", self.task.subtask[0] % self._edge.parallelism

    def collect(self, values: list[Any], records: Sequence[int]) -> None:
        super().collect(values, records)
        routes = [self._route(self.task.origins.label(record)) for record in self.records]
        self.keys, self.targets = [key for key, _ in routes], [target for _, target in routes]

    def each(self, value: Any) -> None:
        try:
            held = self._hold(value)
        except USER_CODE as error:
            blame(error, self._edge.from_uid)
            raise
        key, target = self._route(self.task.current_label())
        self.output.add_one(held, key, target, RECORD_BYTES + sum(_sizes([held])), self.task.came())


class LaneStage(OriginStage):
    """Like OriginStage, but all values are partitioned by their lanes, and withdrawals go to every subtask."""

    keyed_by_origin = False
    lane: Lane

    def _route(self, label: Label | None) -> tuple[bytes, int]:
        return self.lane(), BY_KEY


def _sizes(held: Sequence[Any]) -> Iterable[int]:
    """Returns the approximate sizes of held values, counting each character as one byte."""
    return map(len, held) if held and type(held[0]) in SIZED else repeat(8, len(held))

"""Lets a program read and write savepoints entry by entry. Flink calls this the State Processor API.

    with savepoint.open("file:///savepoints/savepoint-1") as old, old.change("file:///savepoints") as new:
        totals = new.write("counter", ValueStateDescriptor("total", float))
        for user, cents in old.read("counter", ValueStateDescriptor("total", int)):
            totals.put(user, cents / 100)
        print(new.commit())  # holdfast run --from-savepoint begins from it

A node reads and writes the files, so the program needs no access to the storage. Paths have the same form as for `holdfast
savepoint`, and must be below the node's allowed roots."""

from __future__ import annotations

import dataclasses
import queue
import struct
import time
from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime, timezone
from types import TracebackType
from typing import Any

import grpc

from ._proto import job_pb2 as job
from ._proto import state_pb2 as pb
from .descriptors import MapStateDescriptor, StateDescriptor
from .engine.statecodec.codec import Codec, chunk, chunks
from .engine.statecodec.keys import encode_key, map_keys
from .engine.statecodec.migration import Migrate, Migrations
from .engine.statecodec.stateschema import schema_of_map
from .engine.transport import nodes
from .errors import Details, HoldfastError, JobProgramError

__all__ = ["Draft", "Entry", "Savepoint", "SavepointError", "StateWriter", "create", "open"]

SERVICE = "/holdfast.v1.StateService/"
ANSWER_TIMEOUT = 5.0  # seconds that a node may take to answer
BATCH_BYTES = 128 << 10
BATCHES = 8  # that wait to be sent
_TIME = struct.Struct("<q")


class SavepointError(HoldfastError):
    """A node could not read or write a savepoint as the program asked. `reason` is a name from docs/reference/errors.md,
    and `metadata` has details."""

    def __init__(self, reason: str, message: str, metadata: Mapping[str, str]) -> None:
        super().__init__(f"{reason}: {message}")
        self.reason, self.message, self.metadata = reason, message, dict(metadata)


@dataclasses.dataclass(frozen=True, slots=True)
class Entry:
    """The value of a key, one element of the key's list, or one entry of the key's map. An Entry unpacks into `key, value`, or
    for a map into `key, map_key, value`."""

    key: Any
    value: Any
    map_key: Any = None
    updated: datetime | None = None
    """The time of the last write, for a state with a TTL. When writing an entry, the default is now."""
    partition: int = 0
    """The source partition of the key if the stream is co-partitioned. Otherwise it has no meaning."""
    of_map: bool = False

    def __iter__(self) -> Iterator[Any]:
        return iter((self.key, self.map_key, self.value) if self.of_map else (self.key, self.value))


def open(path: str, addresses: Iterable[str] = ()) -> Savepoint:
    """Opens a savepoint or a checkpoint by its directory. This method connects to `addresses`, or else to HOLDFAST_ADDRESS, or
    else to this machine's current cluster. Raises SavepointError if there is no such savepoint."""
    return Savepoint(_connect(addresses), _url(path))


def create(directory: str, addresses: Iterable[str] = ()) -> Draft:
    """Starts an empty savepoint for the program to fill. The savepoint gets its own subdirectory of `directory`."""
    channel = _connect(addresses)
    return Draft(channel, pb.BeginSnapshot(directory=_url(directory)), channel)


def _url(path: str) -> str:
    """Converts a path, which must be valid on every node, into the URL that the nodes use."""
    return f"file://{path}" if path.startswith("/") else path


def _connect(addresses: Iterable[str]) -> grpc.Channel:
    """Returns a connection to the first node that answers."""
    known, problems = nodes.named_or_default(addresses), []
    for address in known.known:
        channel = known.connect(address)
        try:
            grpc.channel_ready_future(channel).result(timeout=ANSWER_TIMEOUT)
            return channel
        except grpc.FutureTimeoutError:
            channel.close()
            problems.append(known.silent(address, f"not within {ANSWER_TIMEOUT:g} s"))
    raise HoldfastError("; ".join(problems))


class _Closing:
    """An object that is closed at the end of its `with` block."""

    def close(self) -> None:
        raise NotImplementedError

    def __enter__(self) -> Any:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.close()


class Savepoint(_Closing):
    """A savepoint or checkpoint that is open for reading."""

    def __init__(self, channel: grpc.Channel, path: str) -> None:
        self._channel, self._path = channel, path
        describe = channel.unary_unary(
            SERVICE + "DescribeSnapshot", pb.DescribeSnapshotRequest.SerializeToString, pb.DescribeSnapshotResponse.FromString
        )
        try:
            self.description: pb.SnapshotDescription = describe(pb.DescribeSnapshotRequest(path=path)).snapshot
            """The content of the savepoint: the job, its operators with their states, and the positions of the sources."""
        except grpc.RpcError as error:
            channel.close()
            raise _refused(error) from None

    def close(self) -> None:
        """Closes the connection. It does not delete the savepoint."""
        self._channel.close()

    def read(self, operator: str, state: StateDescriptor, key_type: Any = str) -> Iterator[Entry]:
        """Yields the entries of the state that `state` describes. It applies the descriptor's TTL, type widening and migrations,
        as a restored job would. `key_type` is the type of the stream's keys. Lists and maps come one element or entry at a time,
        grouped by key."""
        spec, values, keys, in_map = state.proto(), state.codec(), map_keys("the savepoint", key_type), _keys_in_map(state)
        if (known := self._key_type(operator)) not in ("", keys.name):
            raise JobProgramError(f"operator {operator!r} has keys of the type {known}, but key_type= says {keys.name}")
        request = pb.ReadSnapshotRequest(path=self._path, operator_uid=operator, state_name=spec.name, in_parts=True)
        request.declared.CopyFrom(spec)
        timed = spec.ttl.ttl_ms > 0
        for entry in self._entries(request):
            key = keys.give(keys.decode(entry.key))
            for updated, map_key, value in _parts(spec.kind, timed, entry.value):
                at = datetime.fromtimestamp(updated / 1000, timezone.utc) if timed else None
                inner = None if in_map is None else in_map.give(in_map.decode(map_key))
                yield Entry(key, values.give(values.decode(value)), inner, at, entry.key_group, in_map is not None)

    def _key_type(self, operator: str) -> str:
        """Returns the key type of an operator, if the savepoint records it."""
        inputs = (one for known in self.description.operators if known.operator.uid == operator for one in known.operator.inputs)
        return next((str(one.key_type) for one in inputs if one.key_type), "")

    def read_operator_list(
        self, operator: str, name: str, type: Any, *, type_version: int = 0, migrate: Migrate = None,
        renamed: Mapping[str, str] | None = None,
    ) -> Iterator[Any]:
        """Returns the elements of an operator list, subtask by subtask."""
        migrations = Migrations(f"operator state {name!r}", type, type_version, migrate, renamed)
        spec = job.OperatorStateDescriptor(name=name, mode=self._mode(operator, name))
        migrations.declare(spec)
        request = pb.ReadSnapshotRequest(path=self._path, operator_uid=operator, state_name=name, declared_operator=spec)
        for entry in self._entries(request):
            yield migrations.codec.give(migrations.codec.decode(entry.value))

    def read_broadcast(
        self, operator: str, name: str, key_type: Any, type: Any, *, type_version: int = 0, migrate: Migrate = None,
        renamed: Mapping[str, str] | None = None,
    ) -> dict[Any, Any]:
        """Returns a broadcast map. All subtasks hold the same map, so a single copy is read."""
        spec, keys, values = _broadcast(name, key_type, type, type_version, migrate, renamed)
        request = pb.ReadSnapshotRequest(path=self._path, operator_uid=operator, state_name=name, declared_operator=spec)
        entries = list(self._entries(request))
        return {
            keys.give(keys.decode(entry.key)): values.give(values.decode(entry.value))
            for entry in entries if entry.key_group == entries[0].key_group
        }

    def _mode(self, operator: str, name: str) -> Any:
        """Returns how an operator list is redistributed. A program selects the mode by the function that declares the list.
        """
        for one in self.description.operators:
            for state in one.operator.operator_states:
                if one.operator.uid == operator and state.name == name:
                    return state.mode
        return job.OPERATOR_STATE_MODE_SPLIT_DISTRIBUTE

    def _entries(self, request: pb.ReadSnapshotRequest) -> Iterator[pb.StateEntry]:
        read = self._channel.unary_stream(
            SERVICE + "ReadSnapshot", pb.ReadSnapshotRequest.SerializeToString, pb.ReadSnapshotResponse.FromString
        )
        answers = read(request)
        try:
            for answer in answers:
                yield from answer.entries
        except grpc.RpcError as error:
            raise _refused(error) from None
        finally:
            answers.cancel()  # in case the caller stops early

    def change(self, directory: str) -> Draft:
        """Starts a new savepoint as a copy of this one, including its positions and unpublished output, for the program to
        change. The copy gets a directory of its own in `directory`, and this savepoint stays as it is."""
        return Draft(self._channel, pb.BeginSnapshot(directory=_url(directory), base=self._path))


def _broadcast(
    name: str, key_type: Any, type_: Any, type_version: int, migrate: Migrate = None, renamed: Mapping[str, str] | None = None
) -> tuple[job.OperatorStateDescriptor, Codec, Codec]:
    """Returns the declaration of a broadcast map, and the codecs of the map's keys and values."""
    shown = f"operator state {name!r}"
    migrations, keys = Migrations(shown, type_, type_version, migrate, renamed), map_keys(shown, key_type)
    spec = job.OperatorStateDescriptor(name=name, mode=job.OPERATOR_STATE_MODE_BROADCAST, map_key_type=keys.name)
    migrations.declare(spec)
    spec.schema = schema_of_map(key_type, spec.schema)
    return spec, keys, migrations.codec


def _keys_in_map(state: StateDescriptor) -> Codec | None:
    """Returns the codec for the keys of a map state, or None for other states."""
    return map_keys(f"state {state.name!r}", state.key_type) if isinstance(state, MapStateDescriptor) else None


def _parts(kind: Any, timed: bool, value: bytes) -> Iterable[tuple[int, bytes, bytes]]:
    """Splits a stored entry into its parts, each with its time, its map key and its value."""
    if kind == job.STATE_KIND_LIST:
        return [(at, b"", element) for at, element in chunks(value, timed, 1)]
    if kind == job.STATE_KIND_MAP:
        return chunks(value, timed, 2)  # type: ignore[return-value]
    return [(_TIME.unpack_from(value)[0], b"", value[_TIME.size :]) if timed else (0, b"", value)]


def _refused(error: Any) -> SavepointError:
    details = Details(error)
    return SavepointError(details.reason or details.code.name, details.message, details.metadata)


class Draft(_Closing):
    """A savepoint that is being written. It does not exist until `commit`. Use it from one thread."""

    def __init__(self, channel: grpc.Channel, begin: pb.BeginSnapshot, own: grpc.Channel | None = None) -> None:
        self._own, self._writers, self._made = own, list[StateWriter](), ""
        self._messages: queue.Queue[pb.WriteSnapshotRequest | None] = queue.Queue(BATCHES)
        write = channel.stream_unary(
            SERVICE + "WriteSnapshot", pb.WriteSnapshotRequest.SerializeToString, pb.WriteSnapshotResponse.FromString
        )
        self._call = write.future(iter(self._messages.get, None))
        self._send(pb.WriteSnapshotRequest(begin=begin))

    def close(self) -> None:
        """Closes the draft. Without `commit`, it is discarded."""
        self._call.cancel()
        try:
            self._messages.put_nowait(None)  # ends the thread that sends
        except queue.Full:
            self._messages.get_nowait()
            self._messages.put(None)
        if self._own is not None:
            self._own.close()

    def set_positions(self, source: str, offsets: Mapping[tuple[str, int], int]) -> None:
        """Replaces all positions of a source with the given next offset for each topic and partition. Partitions without a
        position are read from their first offset."""
        self._change(operator_uid=source, positions=[
            job.Position(topic=topic, partition=partition, next_offset=offset, leader_epoch=-1)
            for (topic, partition), offset in offsets.items()
        ])

    def set_max_parallelism(self, operator: str, number: int) -> None:
        """Sets the number of key groups of an operator's state, which must match the job's. By default the number stays
        unchanged. A new operator gets the same default as the other operators, or 128."""
        self._change(operator_uid=operator, max_parallelism=number)

    def remove_operator(self, operator: str) -> None:
        """Removes an operator with its state and positions."""
        self._change(operator_uid=operator, removed=True)

    def remove_state(self, operator: str, name: str) -> None:
        """Removes a keyed state or an operator state."""
        self._change(operator_uid=operator, removed_states=[name])

    def write(self, operator: str, state: StateDescriptor, key_type: Any = str) -> StateWriter:
        """Returns a writer for the state that the descriptor `state` declares. The operator's previous state of that name is
        dropped.
        """
        keys = map_keys("the savepoint", key_type)
        self._change(operator_uid=operator, states=[state.proto()], key_type=keys.name)
        self._writers.append(StateWriter(self, operator, state, keys))
        return self._writers[-1]

    def write_operator_list(
        self, operator: str, name: str, type: Any, values: Iterable[Any], *, type_version: int = 0, union: bool = False
    ) -> None:
        """Writes a list that is divided among the subtasks or, with `union`, given to every subtask in full."""
        migrations = Migrations(f"operator state {name!r}", type, type_version)
        mode = job.OPERATOR_STATE_MODE_UNION if union else job.OPERATOR_STATE_MODE_SPLIT_DISTRIBUTE
        spec = job.OperatorStateDescriptor(name=name, mode=mode)
        migrations.declare(spec)
        self._change(operator_uid=operator, operator_states=[spec])
        codec = migrations.codec
        entries = [pb.StateEntry(value=codec.encode(codec.hold(value)), found=True) for value in values]
        self._send(pb.WriteSnapshotRequest(entries=pb.EntriesOfState(operator_uid=operator, state_name=name, entries=entries)))

    def write_broadcast(
        self, operator: str, name: str, key_type: Any, type: Any, entries: Mapping[Any, Any], *, type_version: int = 0
    ) -> None:
        """Writes a map that every subtask gets."""
        spec, keys, values = _broadcast(name, key_type, type, type_version)
        self._change(operator_uid=operator, operator_states=[spec])
        shown = f"operator state {name!r}"
        self._send(pb.WriteSnapshotRequest(entries=pb.EntriesOfState(operator_uid=operator, state_name=name, entries=[
            pb.StateEntry(key=encode_key(shown, keys, key), value=values.encode(values.hold(value)), found=True)
            for key, value in entries.items()
        ])))

    def commit(self) -> str:
        """Writes the savepoint, and returns its directory. Nothing can be changed after that."""
        self.check_open()
        for writer in self._writers:
            writer.flush()
        self._put(None)
        try:
            self._made = str(self._call.result().path)
        except grpc.RpcError as error:
            raise _refused(error) from None
        return self._made

    def check_open(self) -> None:
        """Raises an error if the draft has been committed."""
        if self._made:
            raise HoldfastError(f"the savepoint {self._made} is already written; call `change` on it to write a modified copy")

    def _change(self, **change: Any) -> None:
        self._send(pb.WriteSnapshotRequest(operator=pb.OperatorChange(**change)))

    def _send(self, message: pb.WriteSnapshotRequest) -> None:
        self.check_open()
        self._put(message)

    def _put(self, message: pb.WriteSnapshotRequest | None) -> None:
        """Queues a message. It waits until there is room, or until the node has refused an earlier message."""
        while True:
            if self._call.done() and (error := self._call.exception()) is not None:
                raise _refused(error) from None
            try:
                return self._messages.put(message, timeout=0.1)
            except queue.Full:
                pass


class StateWriter:
    """Writes the entries of a state, in any order."""

    def __init__(self, draft: Draft, operator: str, state: StateDescriptor, keys: Codec) -> None:
        self._draft, self._keys, self._values = draft, keys, state.codec()
        self._kind, self._timed = state.kind, state.ttl is not None
        self._in_map = _keys_in_map(state)
        self._batch = pb.EntriesOfState(operator_uid=operator, state_name=state.name)
        self._bytes = 0

    def put(self, key: Any, *value: Any) -> None:
        """Sets the value of a key: `put(key, value)`. For a list, `put` adds an element. For a map, `put` sets one entry:
        `put(key, map_key, value)`."""
        if self._in_map is None:
            (only,) = value
            return self.put_entry(Entry(key, only))
        map_key, only = value
        return self.put_entry(Entry(key, only, map_key))

    def put_entry(self, entry: Entry) -> None:
        """Like `put`, but also sets the entry's time and partition."""
        self._draft.check_open()
        value = self._values.encode(self._values.hold(entry.value))
        if self._in_map is not None:
            value = chunk(encode_key(f"state {self._batch.state_name!r}", self._in_map, entry.map_key)) + chunk(value)
        elif self._kind == job.STATE_KIND_LIST:
            value = chunk(value)
        if self._timed:
            updated = time.time() if entry.updated is None else entry.updated.timestamp()
            value = _TIME.pack(round(updated * 1000)) + value
        key = encode_key(f"operator {self._batch.operator_uid!r}", self._keys, entry.key)
        self._batch.entries.add(key=key, value=value, key_group=entry.partition, found=True)
        self._bytes += len(key) + len(value)
        if self._bytes >= BATCH_BYTES:
            self.flush()

    def flush(self) -> None:
        """Sends the buffered entries. `commit` does that too."""
        if self._batch.entries:
            message = pb.WriteSnapshotRequest()
            message.entries.CopyFrom(self._batch)
            self._draft._send(message)
            del self._batch.entries[:]
            self._bytes = 0

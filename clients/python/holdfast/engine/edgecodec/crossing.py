"""The encoding of values that go to other subtasks. Decoded values are equal to the originals and of the same type. Both ends are
versions of the same program, so the encoding is private to that program."""

from __future__ import annotations

import contextlib
import dataclasses
import pickle
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from datetime import datetime, timezone
from itertools import chain, repeat
from operator import attrgetter, is_, itemgetter
from types import SimpleNamespace
from typing import Any

import msgspec

from holdfast._proto import error_pb2 as errors
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.records.failures import Moved
from holdfast.engine.records.origins import Place
from holdfast.engine.records.stamps import Withdrawal
from holdfast.engine.statecodec.codec import LENGTH, Codec, codec_of, split
from holdfast.engine.statecodec.copies import only_fields
from holdfast.engine.statecodec.exactjson import ATOMS, has_text_keys
from holdfast.engine.statecodec.storedclasses import unpickle
from holdfast.errors import USER_CODE, Failure

PICKLED = b"\x80"  # the first byte of a pickle, which never starts UTF-8 text
FIELDS = b"\x81"  # follows a pickle that holds an object's class and fields
ZONE = b"\x8c\x08timezone\x94\x93"  # in a pickle that refers to the class timezone

_classes: dict[bytes, Any] = {}  # by their pickles


def _made(cell: bytes) -> Any:
    if not cell.endswith(FIELDS):
        return unpickle(cell)
    reference, fields = unpickle(cell)
    value = object.__new__(_class_of(reference))
    value.__dict__.update(fields)
    return value


def _class_of(reference: bytes) -> Any:
    return _classes.get(reference) or _classes.setdefault(reference, unpickle(reference))


class _FlatDicts:
    """Pickles a batch of dicts whose keys are texts, and whose values are numbers, texts, bytes, None or times in UTC. Each dict
    is written as MessagePack, between fixed instructions that decode it. The result is still an ordinary pickle, but a reader
    that recognizes those instructions skips them."""

    KINDS = frozenset((*ATOMS, bytes, datetime))
    CALL = b"cmsgspec.msgpack\ndecode\nB"  # GLOBAL and BINBYTES, followed by the dict
    START = b"\x80\x05" + CALL  # with PROTO
    END = b"\x85R."  # TUPLE1, REDUCE and STOP
    _encode, _decode = msgspec.msgpack.Encoder().encode, msgspec.msgpack.Decoder().decode

    @classmethod
    def hold_all(cls, dicts: list[Any], start: bytes = START, end: bytes = END) -> list[bytes] | None:
        """Returns the pickles, or None if a dict is not flat."""
        if not cls.KINDS.issuperset(map(type, dicts[0].values())):  # nested rows need not pay for the whole check
            return None
        parts: list[Any] = list(chain.from_iterable(map(dict.values, dicts)))
        kinds = set(map(type, parts))
        if not kinds <= cls.KINDS or not has_text_keys(dicts):
            return None
        times: Iterable[Any] = filter(datetime.__instancecheck__, parts) if datetime in kinds else ()
        if not all(map(is_, map(attrgetter("tzinfo"), times), repeat(timezone.utc))):
            return None
        try:
            packed = list(map(cls._encode, dicts))
        except (OverflowError, ValueError):  # a large int, or half a surrogate pair
            return None
        return list(map(b"".join, zip(repeat(start), map(LENGTH.pack, map(len, packed)), packed, repeat(end))))

    @classmethod
    def give_all(cls, held: list[bytes], start: bytes = START, end: bytes = END) -> list[Any] | None:
        """Returns the dicts, or None unless `hold_all` has made all pickles."""
        if not all(map(bytes.startswith, held, repeat(start))):
            return None
        return list(map(cls._decode, map(itemgetter(slice(len(start) + LENGTH.size, -len(end))), held)))


class _FlatObjects:
    """Like `_FlatDicts`, for the fields of objects of one class. Both directions take a third of the time that `pickle` needs."""

    START = b"\x80\x05B"  # PROTO and BINBYTES, followed by the pickle of the class
    END = b"\x85R\x86." + FIELDS  # TUPLE1, REDUCE, TUPLE2 and STOP

    @classmethod
    def hold_all(cls, reference: bytes, values: list[Any]) -> list[bytes] | None:
        """Returns the pickles, or None if an object has other fields."""
        start = cls.START + LENGTH.pack(len(reference)) + reference + _FlatDicts.CALL
        return _FlatDicts.hold_all(list(map(vars, values)), start, cls.END)

    @classmethod
    def give_all(cls, held: list[bytes]) -> list[Any] | None:
        """Returns the objects, or None unless `hold_all` has made all pickles, for one class."""
        if not held[0].startswith(cls.START) or not held[0].endswith(cls.END):
            return None
        start = len(cls.START) + LENGTH.size
        end = start + LENGTH.unpack_from(held[0], len(cls.START))[0]
        fields = _FlatDicts.give_all(held, held[0][:end] + _FlatDicts.CALL, cls.END)
        if fields is None:
            return None
        values = list(map(object.__new__, repeat(_class_of(held[0][start:end]), len(held))))
        deque(map(object.__setattr__, values, repeat("__dict__"), fields), 0)
        return values


def _unpickled_field(value: Any) -> str:
    """Returns the name of a value's innermost unpicklable field, for an error message. The name is empty if the value itself is
    the cause.
    """
    path, seen = "", set()
    while id(value) not in seen:
        seen.add(id(value))
        if isinstance(value, dict):
            fields = [(f"[{key!r:.40}]", part) for key, part in value.items()]
        elif isinstance(value, (list, tuple)):
            fields = [(f"[{at}]", part) for at, part in enumerate(value)]
        else:
            names = [*getattr(value, "__dict__", ()), *getattr(type(value), "__slots__", ())]
            fields = [(f".{name}", getattr(value, name, None)) for name in names]
        name, value = next(((name, part) for name, part in fields if not _pickles(part)), ("", value))
        path += name
    return path and f", because of its field {path}"


def _pickles(value: Any) -> bool:
    try:
        pickle.dumps(value, 5)
    except Exception:
        return False
    return True


class _TimePickler:
    """A faster pickler for values that contain times in UTC. For each such value, `pickle.dumps` would look up three classes and
    take the time zone apart, which takes several times as long as pickling the rest. This pickler instead starts each pickle with
    fixed instructions that load the class and the zone. The result is still an ordinary pickle."""

    PRELUDE = b"\x80\x05cdatetime\ndatetime\n\x940cdatetime\ntimezone.utc\n\x940"  # PROTO, and twice GLOBAL, MEMOIZE, POP

    def __init__(self) -> None:
        self._parts: list[bytes] = []
        self._pickler = pickle.Pickler(SimpleNamespace(write=self._parts.append), 5)
        self._memo = {id(known): (index, known) for index, known in enumerate((datetime, timezone.utc))}

    def dumps(self, value: Any, _protocol: int) -> bytes:
        self._parts[:], self._pickler.memo = (self.PRELUDE,), self._memo
        self._pickler.dump(value)
        return b"".join(self._parts)


class Pickled:
    """Encodes values of any type: strings as they are, and everything else as a pickle. The held form of a value is immutable."""

    type_name = "pickle"

    def __init__(self, origin: str) -> None:
        self._origin = origin  # the operator that emits the values
        self._references: dict[type, bytes] = {}  # the pickle of each class that has only fields, else empty
        self._dumps: Callable[[Any, int], bytes] = self._first_dumps

    def _first_dumps(self, value: Any, protocol: int) -> bytes:
        """Pickles the first value, and uses that value to choose how later values are pickled."""
        data = pickle.dumps(value, protocol)
        self._dumps = _TimePickler().dumps if ZONE in data else pickle.dumps
        return data

    def hold_all(self, values: list[Any]) -> list[Any]:
        kinds = set(map(type, values))
        if kinds == {str} and "".join(values).isascii():
            return values
        if kinds == {dict} and (flat := _FlatDicts.hold_all(values)):
            return flat
        if len(kinds) == 1 and (reference := self._reference(values[0])):
            flat = _FlatObjects.hold_all(reference, values)
            return flat or [self._dumps((reference, value.__dict__), 5) + FIELDS for value in values]
        if len(kinds) == 1 and kinds != {str}:
            with contextlib.suppress(Exception):  # `hold` says what is wrong
                return [self._dumps(values[0], 5), *map(self._dumps, values[1:], repeat(5))]
        return list(map(self.hold, values))

    def hold(self, value: Any) -> Any:
        if type(value) is str:
            try:
                value.encode()
                return value
            except UnicodeEncodeError:
                pass  # a lone surrogate, which a pickle can keep
        try:
            if type(value) is not dict and (reference := self._reference(value)):
                return self._dumps((reference, value.__dict__), 5) + FIELDS
            return self._dumps(value, 5)
        except Exception as error:
            raise TypeError(
                f"the output of operator {self._origin!r} goes to other subtasks, but a {type(value).__name__} cannot be pickled"
                f"{_unpickled_field(value)}: {error}. Its classes and functions must be defined at the top level of a "
                "module"
            ) from error

    def holder(self, kind: type) -> Callable[[Any], Any]:
        """Returns the fastest equivalent of `hold` for values of one class. Its errors may lack an explanation."""
        return pickle.dumps if kind in (dict, tuple, list) and self._dumps is pickle.dumps else self.hold

    def _reference(self, value: Any) -> bytes:
        """Returns the cached pickle of a class. For most objects, pickle spends more time on writing and looking up the class
        than on the rest of the object.
        """
        kind = type(value)
        if kind not in self._references:
            self._references[kind] = pickle.dumps(kind, 5) if only_fields(value) else b""
        return self._references[kind]

    def pack(self, held: Sequence[Any]) -> tuple[list[int], bytes]:
        """Encodes values as a column, and returns the column's lengths and bytes."""
        kinds = set(map(type, held))
        if kinds == {str} and (text := "".join(held)).isascii():
            return list(map(len, held)), text.encode()
        cells = [cell.encode() if type(cell) is str else cell for cell in held] if str in kinds else held
        return list(map(len, cells)), b"".join(cells)

    def unpack(self, lengths: Sequence[int], data: bytes) -> list[Any]:
        """Decodes a column into held values."""
        if data.isascii():  # so none is a pickle
            return split(lengths, data.decode())
        cells = split(lengths, data)
        if 0 not in lengths and bytes(map(itemgetter(0), cells)) == PICKLED * len(cells):
            return cells
        return [cell if cell.startswith(PICKLED) else cell.decode() for cell in cells]

    def read(self, batch: pb.OutputBatch) -> list[Any]:
        return self.unpack([length - 1 for length in batch.value_lengths], batch.values)

    def give_all(self, held: list[Any]) -> list[Any]:
        kinds = set(map(type, held))
        if kinds != {bytes}:
            return held if kinds == {str} else list(map(self.give, held))
        try:
            if FIELDS not in bytes(map(itemgetter(-1), held)):
                return _FlatDicts.give_all(held) or list(map(pickle.loads, held))
            return _FlatObjects.give_all(held) or list(map(_made, held))
        except (AttributeError, ImportError):
            return list(map(self.give, held))  # `give` reports what is missing

    def give(self, held: Any) -> Any:
        try:
            return held if type(held) is str else _made(held)
        except (AttributeError, ImportError) as error:
            if isinstance(error, AttributeError) and not str(error).startswith("Can't get attribute"):
                raise  # the code of the class has failed
            raise Failure(
                f"records in flight from operator {self._origin!r} need a class that this version of the program does not have: "
                f"{error}. They are kept in the checkpoint. Start a version that has the old name too, as in "
                "`OldName = NewName`, or start the earlier version again and keep it running until this one has taken over",
                errors.ERROR_REASON_STATE_INCOMPATIBLE, pb.FAILURE_CLASS_USER,
            ) from error


class Reread(Pickled):
    """Encodes the rows of a source on the nodes that go straight to other subtasks. With `as_read`, a row travels as the JSON
    from which it was read, and the receiver reads it again. That is cheaper than pickling and unpickling it."""

    # It begins like a pickle, so a reader never takes the row for text.
    MARK = b"\x80\x05choldfast\nJsonRow\n"

    def __init__(self, origin: str, read_all: Callable[[list[Any]], list[Any]], as_read: bool) -> None:
        super().__init__(origin)
        self._read_all, self.as_read = read_all, as_read

    def hold_rows(self, rows: Iterable[bytes]) -> list[bytes]:
        return list(map(self.MARK.__add__, rows))

    def give_all(self, held: list[Any]) -> list[Any]:
        if set(map(type, held)) == {bytes}:
            rows = sum(map(bytes.startswith, held, repeat(self.MARK)))
            if rows == len(held):
                return self._read_all(list(map(bytes.removeprefix, held, repeat(self.MARK))))
            if rows == 0:
                return super().give_all(held)
        return list(map(self.give, held))

    def give(self, held: Any) -> Any:
        if type(held) is bytes and held.startswith(self.MARK):
            return self._read_all([held.removeprefix(self.MARK)])[0]
        return super().give(held)


class Typed:
    """Encodes values of a declared type, using the same encoding as state."""

    def __init__(self, origin: str, type_: Any) -> None:
        self._codec: Codec = codec_of(type_, f"the output of operator {origin!r}")
        self.hold, self.give, self.pack = self._codec.hold, self._codec.give, self._codec.pack
        self.type_name = self._codec.name

    def hold_all(self, values: list[Any]) -> list[Any]:
        return self._codec.hold_together(values) or list(map(self.hold, values))

    def unpack(self, lengths: Sequence[int], data: bytes) -> list[Any]:
        return self._codec.unpack(b"\x01" * len(lengths), lengths, data)

    def read(self, batch: pb.OutputBatch) -> list[Any]:
        return self.unpack([length - 1 for length in batch.value_lengths], batch.values)

    def give_all(self, held: list[Any]) -> list[Any]:
        return self._codec.give_together(held) or list(map(self.give, held))


Crossing = Pickled | Typed


def arrived(_: Any) -> Any:
    """The placeholder key selector of an operator that is attached to another program's job. Such an operator receives each key
    together with the value.
    """
    raise TypeError("the keys of this stream are computed by another program")


@dataclasses.dataclass(frozen=True)
class Head:
    """The point at which the records of an edge enter a chain."""

    origin: str  # the operator that emitted the records
    codec: Crossing
    selector: Callable[[Any], Any] | None  # of the key
    take: Callable[[list[Any], Sequence[int]], None]
    withdraw: Callable[[Withdrawal], None]
    keys: Codec | None = None  # the codec of keys that arrive with the values

    def shown(self, held: Any, place: Place | None) -> Moved:
        """Describes a record for messages."""
        try:
            value = self.codec.give(held)
            return Moved(self.origin, place, None if self.selector is None else self.selector(value), value)
        except USER_CODE:
            return Moved(self.origin, place, None, held)

"""The encoding of timers as keys of a state (docs/internals/protocol.md, 15.6)."""

from __future__ import annotations

import importlib
import struct
from collections.abc import Callable, Iterable
from functools import reduce
from typing import Any, NamedTuple

from holdfast.engine.statecodec.codec import SCALARS
from holdfast.engine.statecodec.storedclasses import module_of
from holdfast.errors import StateError

MAGIC = b"\xff\xfeHFT\xcb\x2e\x91"
_HEAD = struct.Struct(">8sQH")  # the magic, the time, the length of the key
_TIME = struct.Struct(">8sQ")
SIGN = 1 << 63


class TimerKey(NamedTuple):
    """The decoded key of a timer. If the record key is not a str, the key's type is stored after the timer's name, because the
    timer may fire before any record has shown that type."""

    timestamp: int
    key: bytes  # as in the other states
    name: str
    type: str  # the key's type: empty for str, else a scalar type or a qualified class name

    def encode(self) -> bytes:
        return timer_key(self.timestamp, self.key, self.name, self.type)

    @staticmethod
    def decode(data: bytes) -> TimerKey:
        return TimerKey(*read_timer(data))


def read_timer(data: bytes) -> tuple[int, bytes, str, str]:
    """Returns the fields of a TimerKey as a plain tuple, which is faster than creating the TimerKey."""
    _, time, length = _HEAD.unpack_from(data)
    end = _HEAD.size + length
    if len(data) == end:
        return time - SIGN, data[_HEAD.size :], "", ""
    name, _, type_ = data[end:].decode().partition("\0")
    return time - SIGN, data[_HEAD.size : end], name, type_


def ahead_of(timestamp: int) -> bytes:
    """Returns a byte string that sorts before all timers with the given timestamp, and after all earlier timers. The string is
    shorter than any encoded timer.
    """
    return _TIME.pack(MAGIC, timestamp + SIGN)


def behind(timestamp: int) -> bytes:
    """Returns a byte string that sorts after all timers up to the given timestamp."""
    return _HEAD.pack(MAGIC, timestamp + SIGN, 0xFFFF)


def timer_key(timestamp: int, key: bytes, name: str, type_: str) -> bytes:
    """Encodes the key of a timer."""
    data = _HEAD.pack(MAGIC, timestamp + SIGN, len(key)) + key
    return data + f"{name}\0{type_}".encode() if type_ else data + name.encode() if name else data


def timer_keys(timestamp: int, keys: Iterable[bytes], type_: str) -> list[bytes]:
    """Encodes the keys of unnamed timers that have the same time."""
    pack, time, tail = _HEAD.pack, timestamp + SIGN, f"\0{type_}".encode() if type_ else b""
    return [pack(MAGIC, time, len(key)) + key + tail for key in keys]


def in_timer_order(keys: list[Any], encode: Callable[[Any], bytes]) -> list[Any]:
    """Returns each key once, in the order in which their timers for the same time fire."""
    by_bytes = dict(zip(map(encode, keys), keys))
    return list(map(by_bytes.__getitem__, sorted(sorted(by_bytes), key=len)))


def type_name(type_: type | None) -> str:
    """Returns the name of a key type, as timers record it."""
    if type_ in (str, None):
        return ""
    return type_.__name__ if type_ in SCALARS else f"{type_.__module__}:{type_.__qualname__}"  # type: ignore[union-attr]


def type_of(name: str) -> type:
    """Returns the type with this name. Raises StateError if the program does not have that type any more."""
    if scalar := next((type_ for type_ in SCALARS if type_.__name__ == (name or "str")), None):
        return scalar
    module, _, path = name.partition(":")
    try:
        return reduce(getattr, path.split("."), importlib.import_module(module_of(module)))  # type: ignore[arg-type,return-value]
    except (ImportError, AttributeError) as error:
        raise StateError(f"a timer has a key of the type {path} of {module}, which does not exist any more: {error}") from None

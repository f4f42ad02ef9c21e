"""How timers are keys of a state (docs/protocol.md, 15.6)."""

from __future__ import annotations

import importlib
import struct
from collections.abc import Callable, Iterable
from functools import reduce
from typing import Any, NamedTuple

from .codec import SCALARS
from .errors import StateError

MAGIC = b"\xff\xfeHFT\xcb\x2e\x91"
_HEAD = struct.Struct(">8sQH")  # the magic, the time, the length of the key
_TIME = struct.Struct(">8sQ")
SIGN = 1 << 63


class TimerKey(NamedTuple):
    """What the key of a timer says. Where the key is no str, its type stands behind the name: a function may be called with it
    before there is a record that would show the type."""

    timestamp: int
    key: bytes  # as in the other states
    name: str
    type: str  # of the key: empty for str, else a scalar type, or the module and the name of a class

    def encode(self) -> bytes:
        return timer_key(self.timestamp, self.key, self.name, self.type)

    @staticmethod
    def decode(data: bytes) -> TimerKey:
        return TimerKey(*read_timer(data))


def read_timer(data: bytes) -> tuple[int, bytes, str, str]:
    """The fields of a TimerKey, which takes longer to make than all of them."""
    _, time, length = _HEAD.unpack_from(data)
    end = _HEAD.size + length
    if len(data) == end:
        return time - SIGN, data[_HEAD.size :], "", ""
    name, _, type_ = data[end:].decode().partition("\0")
    return time - SIGN, data[_HEAD.size : end], name, type_


def ahead_of(timestamp: int) -> bytes:
    """What is ahead of the keys of all timers of a time, and behind those of earlier ones. It is shorter than any of them."""
    return _TIME.pack(MAGIC, timestamp + SIGN)


def behind(timestamp: int) -> bytes:
    """What is behind the keys of all timers up to a time."""
    return _HEAD.pack(MAGIC, timestamp + SIGN, 0xFFFF)


def timer_key(timestamp: int, key: bytes, name: str, type_: str) -> bytes:
    """The key of a timer."""
    data = _HEAD.pack(MAGIC, timestamp + SIGN, len(key)) + key
    return data + f"{name}\0{type_}".encode() if type_ else data + name.encode() if name else data


def timer_keys(timestamp: int, keys: Iterable[bytes], type_: str) -> list[bytes]:
    """The keys of timers that have the same time and no name."""
    pack, time, tail = _HEAD.pack, timestamp + SIGN, f"\0{type_}".encode() if type_ else b""
    return [pack(MAGIC, time, len(key)) + key + tail for key in keys]


def in_timer_order(keys: list[Any], encode: Callable[[Any], bytes]) -> list[Any]:
    """Returns each of the keys once, in the order that their timers of one time have."""
    by_bytes = dict(zip(map(encode, keys), keys))
    return list(map(by_bytes.__getitem__, sorted(sorted(by_bytes), key=len)))


def type_name(type_: type | None) -> str:
    """The type of keys, as timers have it."""
    if type_ in (str, None):
        return ""
    return type_.__name__ if type_ in SCALARS else f"{type_.__module__}:{type_.__qualname__}"  # type: ignore[union-attr]


def type_of(name: str) -> type:
    """The type that has such a name. Raises StateError if the program does not have it any more."""
    if scalar := next((type_ for type_ in SCALARS if type_.__name__ == (name or "str")), None):
        return scalar
    module, _, path = name.partition(":")
    try:
        return reduce(getattr, path.split("."), importlib.import_module(module))  # type: ignore[arg-type,return-value]
    except (ImportError, AttributeError) as error:
        raise StateError(f"a timer has a key of the type {path} of {module}, which is not there any more: {error}") from None

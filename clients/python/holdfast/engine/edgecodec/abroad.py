"""The encoding of values and keys for programs in other languages
(docs/internals/protocol.md, 14.9). State uses the same encoding."""

from __future__ import annotations

import json
from collections.abc import Callable
from operator import index
from typing import Any

import msgspec

from holdfast.engine.statecodec.codec import SCALARS
from holdfast.engine.statecodec.exactjson import of_numpy
from holdfast.errors import USER_CODE, JobProgramError

from .crossing import Typed

strict = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), allow_nan=False).encode


class Abroad(Typed):
    """Encodes values that another program reads or has written. It uses plain JSON, so a tuple comes back as a list."""

    def __init__(self, origin: str, type_: Any) -> None:
        super().__init__(origin, type_)
        self.name, self._origin = self._codec.name, origin
        if self.name == "json":
            self.hold = self._json

    def hold_all(self, values: list[Any]) -> list[Any]:
        return list(map(self.hold, values))

    def _json(self, value: Any) -> bytes:
        try:
            text = _encode(value)
            if b"null" in text:  # msgspec also writes null for NaN
                text = strict(msgspec.to_builtins(value, str_keys=True, enc_hook=_plain)).encode()
            return text
        except USER_CODE as error:
            what = f"the output of operator {self._origin!r} goes to another program"
            raise TypeError(f"{what}, and this {type(value).__name__} cannot be encoded as JSON: {error}") from error


def _plain(value: Any) -> Any:
    """Converts a value that msgspec cannot encode as JSON."""
    if hasattr(value, "model_dump_json"):
        return msgspec.Raw(value.model_dump_json(by_alias=True).encode())
    if hasattr(value, "tolist"):  # a numpy array or scalar
        return value.tolist()
    made = of_numpy(value)
    return made if made is not value else index(value)


_encode = msgspec.json.Encoder(enc_hook=_plain).encode


def settled(selector: Callable[[Any], Any], type_: Any) -> Callable[[Any], Any]:
    """Wraps a key selector so that all its keys have one type, and equal keys have equal bytes."""
    if type_ not in SCALARS:
        raise JobProgramError(f"keys that another program reads must be str, bytes, int, float or bool, not {type_!r}")
    if selector is type_ and type_ is not float:
        return selector
    hold = SCALARS[type_].hold

    def select(value: Any) -> Any:
        key = selector(value)
        try:
            key = key if type(key) is type_ else hold(key)
        except (TypeError, ValueError) as error:
            raise TypeError(f"the keys of the stream have the type {type_.__name__}, but this one is {key!r:.60}") from error
        if type_ is float:
            if key != key:
                raise ValueError("NaN cannot be a key")
            return key + 0.0  # -0.0 becomes 0.0
        return key

    return select

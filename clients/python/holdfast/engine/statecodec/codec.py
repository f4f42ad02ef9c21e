"""How values become the bytes of docs/internals/protocol.md, 5.9, and back."""

from __future__ import annotations

import dataclasses
import io
import operator
import struct
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, AnyStr

from google.protobuf.message import Message

from holdfast.errors import JobProgramError, StateError

from .exactjson import ExactJson, Unkept
from .typedjson import TypedJson
from .typewalk import parts, same

_INT64, _FLOAT64, LENGTH = struct.Struct("<q"), struct.Struct("<d"), struct.Struct("<I")
UNTYPED = (None, dict, list, object, Any)


Together = Callable[[list[Any]], "list[Any] | None"]
"""Converts many values at once. Returns None if the values have to be converted one by one, which also words any error."""


def _not_together(_values: list[Any]) -> None:
    return None


@dataclasses.dataclass(frozen=True, slots=True)
class Codec:
    """Encodes one type of values. `hold` converts a value into the immutable form that the working copy keeps, and `give`
    converts that form back. `hold` raises a StateError for a value that would not come back unchanged."""

    name: str
    encode: Callable[[Any], bytes]
    decode: Callable[[bytes], Any]
    hold: Callable[[Any], Any] = same
    give: Callable[[Any], Any] = same
    type: Any = None  # the class of values that are held as they are
    column: str = ""  # the struct format of 8-byte values, or s for strings
    untyped: bool = False  # the values are JSON without a declared type
    hold_together: Together = _not_together
    give_together: Together = _not_together

    def fits(self, values: list[Any]) -> bool:
        """Reports whether all values of the type can be stored."""
        try:
            return self.column not in ("q", "s") or bool(self.pack(values))
        except (ValueError, struct.error):
            return False

    def pack(self, held: Sequence[Any]) -> tuple[list[int], bytes]:
        """Encodes values as a column, and returns the column's lengths and bytes."""
        if self.column == "s":
            if (text := "".join(held)).isascii():
                return list(map(len, held)), text.encode()
        elif self.column:
            return [8] * len(held), struct.pack(f"<{len(held)}{self.column}", *held)
        ready = self.encode is same or self.encode is _octets and set(map(type, held)) == {bytes}
        cells = held if ready else list(map(self.encode, held))
        return list(map(len, cells)), b"".join(cells)

    def unpack(self, found: bytes, lengths: Sequence[int], data: bytes) -> list[Any]:
        """Decodes a column into held values, with None for each key that was not found."""
        if not any(found):
            return [None] * len(found)
        if self.column in ("q", "d") and 0 not in found:
            return list(struct.unpack(f"<{len(found)}{self.column}", data))
        return [self.decode(cell) if there else None for there, cell in zip(found, split(lengths, data))]


def split(lengths: Sequence[int], data: AnyStr) -> list[AnyStr]:
    """Splits a column into its cells."""
    return list(map((io.StringIO(data, newline="") if isinstance(data, str) else io.BytesIO(data)).read, lengths))


def _octets(value: Any) -> bytes:
    return value if type(value) is bytes else memoryview(value).tobytes()


def _whole(value: Any) -> int:
    number = operator.index(value)
    _INT64.pack(number)
    return number


def _number(value: Any) -> float:
    if isinstance(value, (str, bytes, bytearray)):
        raise TypeError
    return float(value)


def _text(value: Any) -> str:
    text = str.__str__(value)
    text.encode()
    return text


def _truth(value: Any) -> bool:
    """Converts a value to bool. Numbers convert as in Python, and so does numpy's bool."""
    if type(value).__module__ != "numpy":
        operator.index(value)
    return bool(value)


INT64 = Codec("int64", _INT64.pack, lambda b: _INT64.unpack(b)[0], _whole, type=int, column="q")
FLOAT64 = Codec("float64", _FLOAT64.pack, lambda b: _FLOAT64.unpack(b)[0], _number, type=float, column="d")
STRING = Codec("string", str.encode, bytes.decode, _text, type=str, column="s")
BYTES = Codec("bytes", _octets, same, _octets, type=bytes)
BOOL = Codec("bool", {False: b"\x00", True: b"\x01"}.__getitem__, lambda b: b == b"\x01", _truth, type=bool)
SCALARS = {int: INT64, float: FLOAT64, str: STRING, bytes: BYTES, bool: BOOL}


def codec_of(type_: Any, state: str, renamed: Mapping[str, str] | None = None) -> Codec:
    """Returns the codec for a type. int, float, str, bytes, bool and protobuf messages have their own codecs, and everything else
    is JSON. `state` names the state in errors. Raises JobProgramError for a type whose values cannot be kept."""
    if scalar := SCALARS.get(type_) if isinstance(type_, type) else None:
        return dataclasses.replace(scalar, hold=_holding(scalar, state))
    if isinstance(type_, type) and issubclass(type_, Message):
        return _message(type_, state)
    kind, args = parts(type_)
    untyped = kind in UNTYPED and not args and not isinstance(type_, str)
    if not renamed and (untyped or kind is type_ and not isinstance(kind, type)):
        json: Any = ExactJson({})
    else:
        try:
            json = TypedJson(state, type_, renamed or {})
        except Unkept as error:
            raise JobProgramError(f"{state}: {error}") from None

    def hold(value: Any) -> bytes:
        try:
            return json.keep(value)
        except (ValueError, TypeError, ArithmeticError, RecursionError) as error:
            raise StateError(f"{state} cannot keep this {type(value).__name__}: {error}") from None

    def give(held: bytes) -> Any:
        try:
            return json.give(held)
        except (ValueError, TypeError, ArithmeticError, LookupError) as error:
            raise StateError(f"{state}: {error}") from error

    return Codec(
        "json", same, same, hold, give, untyped=type(json) is ExactJson,
        hold_together=_attempted(json.keep_all), give_together=_attempted(json.give_all),
    )


def _attempted(convert: Together) -> Together:
    """Wraps a conversion of many values so that it returns None instead of raising an error."""

    def attempt(values: list[Any]) -> list[Any] | None:
        try:
            return convert(values)
        except Exception:
            return None

    return attempt


def _holding(codec: Codec, state: str) -> Callable[[Any], Any]:
    """Wraps a codec so that it converts each value to the declared type, or rejects the value. It also rejects a value that would
    be decoded as an unequal value, or that would lose its class."""
    type_, convert = codec.type, codec.hold
    certain = type_ not in (int, str)

    def hold(value: Any) -> Any:
        if type(value) is type_ and (certain or (value.isascii() if type_ is str else -(1 << 63) <= value < 1 << 63)):
            return value
        try:
            held = convert(value)
        except (TypeError, ValueError, OverflowError, struct.error) as error:
            reason = f" ({error})" if type(value) is type_ else ""
            given = f"{value!r:.60} of the type {type(value).__name__}"
            raise StateError(f"{state} has the type {type_.__name__}, and cannot keep {given}{reason}") from None
        kind = type(value)
        plain = kind.__module__ in ("builtins", "numpy")
        if not plain or kind is not memoryview and held != value and held == held:
            raise StateError(
                f"{state} has the type {type_.__name__}, so the {kind.__name__} {value!r:.60} would come back as {held!r:.60}; "
                f"convert the value, or declare the type {kind.__name__}"
            )
        return held

    return hold


def _message(type_: Any, state: str) -> Codec:
    name = type_.DESCRIPTOR.full_name

    def hold(value: Any) -> bytes:
        if not isinstance(value, Message) or value.DESCRIPTOR.full_name != name:
            raise StateError(f"{state} has the type {name}, and cannot keep a {type(value).__name__}")
        return value.SerializeToString(deterministic=True)

    return Codec(f"proto:{name}", same, same, hold, type_.FromString)


def chunk(value: bytes) -> bytes:
    """Encodes a part of a list or a map as its length followed by its bytes."""
    return LENGTH.pack(len(value)) + value


def chunked(values: Iterable[bytes]) -> bytes:
    """Encodes several such parts, one after another."""
    pack = LENGTH.pack
    return b"".join([pack(len(value)) + value for value in values])


def chunks(data: bytes, timed: bool, parts: int) -> list[tuple[Any, ...]]:
    """Decodes the elements of a list (1 part each) or the entries of a map (2 parts each). Each element or entry comes with a
    time in ms, or 0.
    """
    out, at = [], 0
    while at < len(data):
        cell: list[Any] = [0]
        if timed:
            cell, at = [_INT64.unpack_from(data, at)[0]], at + 8
        for _ in range(parts):
            end = at + 4 + LENGTH.unpack_from(data, at)[0]
            if end > len(data):
                raise ValueError("the stored list or map is damaged: an element extends beyond its end")
            cell.append(data[at + 4 : end])
            at = end
        out.append(tuple(cell))
    return out

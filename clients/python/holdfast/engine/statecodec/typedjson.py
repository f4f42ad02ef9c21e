"""The encoding of values of declared types. msgspec encodes them as the JSON that programs in other languages also use. A value
that plain JSON does not restore exactly is written as extended JSON (exactjson)."""

from __future__ import annotations

import dataclasses
import logging
import typing
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterable, Mapping
from datetime import date, datetime, time, timezone
from enum import Enum
from functools import partial
from itertools import repeat
from operator import attrgetter, itemgetter
from types import NoneType
from typing import Any

import msgspec

from .exactjson import ATOMS, MARK, ExactJson, Unkept, all_finite, any_extended, dumps, encode, loads
from .typewalk import UNIONS, Known, Types, belongs, is_bare, parts

log = logging.getLogger("holdfast")

MISFITS = 100  # msgspec is bypassed once more values than this have mismatched their annotations
SHAPES = 1000  # the maximum number of remembered shapes
NO_LISTS = (str, bytes, bytearray, Mapping)  # although they can be iterated over
TIME_HINTS: dict[type, tuple[Any, ...]] = {kind: (kind, kind | None) for kind in (date, datetime)}
PLAIN_ZONES = timezone.utc, None
_SCALARS = (str, int, float, bytes, type(None))


def _encoded(value: Any) -> Any:
    """Converts a value that msgspec cannot encode as JSON."""
    if type(value) is deque and value.maxlen is None:
        return list(value)
    if hasattr(value, "model_dump_json"):
        return msgspec.Raw(value.model_dump_json(by_alias=True, round_trip=True).encode())
    raise NotImplementedError


class TypedJson:
    """Encodes the values of one state. `renamed` maps the current names of fields to their former names."""

    def __init__(self, state: str, type_: Any, renamed: Mapping[str, str]) -> None:
        types = Types(type_)
        self._type, self._known, self._unread = type_, types.known, types.unread
        self._exact = ExactJson(types.forms)
        self._encode = msgspec.json.Encoder(enc_hook=_encoded).encode
        self._former = self._rename(renamed)
        self._state, self._misfits, self._told = state, 0, set[str]()
        self._tries = False  # the decoded value is only a trial, and is discarded
        self._strict = False  # reject a mismatch, since another member of a union may fit
        self._decode: Callable[[bytes], Any]
        try:
            self._decode = msgspec.json.Decoder(type_, dec_hook=self._shape).decode
        except Exception:  # a type that msgspec does not know, such as a union of two dataclasses
            self._decode = self._decode_slowly
        if any(known.constructs for known in self._known.values()):  # msgspec would not call their __init__
            self._decode = self._decode_slowly
        kind, args = parts(type_)
        self._is_list = kind is list and len(args) == 1
        element = args[0] if self._is_list else type_
        self._bare = self._known.get(element) if isinstance(element, type) and is_bare(element) else None
        # the field types with which values are known to round-trip, each with the indexes of its datetimes
        self._shapes: dict[tuple[type, ...], list[int]] = {}

    def _rename(self, renamed: Mapping[str, str]) -> list[bytes]:
        """Finds the classes that contain the renamed fields, and returns the old names as they appear in JSON. Class names appear
        only in extended JSON."""
        for today, before in renamed.items():
            if self._exact.rename(today, before):
                continue
            found = [known for known in self._known.values() if today in known.fields and before not in known.fields]
            if not found:
                what = "but its type has no such class, and no class with only that field"
                raise Unkept(f"renamed= says that {before!r} became {today!r}, {what}")
            for known in found:
                known.former[before] = today
        return [encode(before) + b":" for before in renamed.values()]

    def keep(self, value: Any) -> bytes:
        try:
            text, shape = self._encode(value), None
            if (bare := self._bare) is not None and type(value) is bare.kind and not self._is_list:
                shape = tuple(map(type, fields := bare.values(value)))
                if len(getattr(value, "__dict__", shape)) != len(shape) or float in shape and b"null" in text:
                    shape = None  # it has extra attributes, or perhaps NaN
                elif (times := self._shapes.get(shape)) is not None:
                    for index in times:
                        if fields[index].tzinfo not in PLAIN_ZONES:
                            break
                    else:
                        return text
                    shape = None  # it is known already
            if self._comes_back(text, value):
                if shape is not None:
                    self._note_shape(shape, text)
                return text
            if b"null" in text:  # msgspec also writes null for NaN
                text = dumps(msgspec.to_builtins(value, str_keys=True, enc_hook=_encoded)).encode()
                if self._comes_back(text, value):
                    return text
        except (ValueError, TypeError, ArithmeticError, NotImplementedError):
            pass
        kind = parts(self._type)[0]
        if dataclasses.is_dataclass(kind) and not isinstance(value, kind):  # type: ignore[arg-type]
            raise Unkept(f"the type of the state is {kind.__name__}")  # type: ignore[union-attr]
        try:
            text = MARK + self._exact.write(value)
        except Unkept as error:
            raise Unkept(f"{error}{self._unread}") from None
        if not self._comes_back(text, value):
            raise Unkept(f"the value would be different after being stored and read back{self._lost(self.give(text), value)}")
        return text

    def keep_all(self, values: list[Any]) -> list[bytes] | None:
        """Encodes many values at once, and checks them field by field. That works for objects of a bare class, each of which may
        be alone in a list. Returns None if the values need `keep`."""
        bare, objects = self._bare, values
        if self._is_list:
            if set(map(type, values)) != {list} or set(map(len, values)) != {1}:
                return None
            objects = list(map(itemgetter(0), values))
        if bare is None or not bare.fields or set(map(type, objects)) != {bare.kind}:
            return None
        if hasattr(objects[0], "__dict__") and set(map(len, map(vars, objects))) != {len(bare.fields)}:
            return None
        columns = [list(map(attrgetter(name), objects)) for name in bare.fields]
        samples = dict(zip(zip(*[map(type, column) for column in columns]), range(len(values))))  # an index for each shape
        for column, kinds in zip(columns, zip(*samples)):
            if float in kinds and not all_finite(column):
                return None
            if datetime in kinds and not all(map(PLAIN_ZONES.__contains__, map(getattr, column, repeat("tzinfo"), repeat(None)))):
                return None
        for shape, index in samples.items():
            if shape not in self._shapes and self._comes_back(self._encode(values[index]), values[index]):
                self._note_shape(shape, self._encode(objects[index]))
            if shape not in self._shapes:
                return None
        return list(map(self._encode, values))

    def give_all(self, texts: list[bytes]) -> list[Any] | None:
        """Decodes many values at once. Returns None if the texts need `give`."""
        if self._former or self._decode == self._decode_slowly or any_extended(texts):
            return None
        return list(map(self._decode, texts))

    def _note_shape(self, shape: tuple[type, ...], text: bytes) -> None:
        """Records the field types of a value that has round-tripped. If each field is a number, a string, a date, a datetime or
        None as declared, and all fields were written, later values with the same types need no comparison. Any datetimes in those
        values must be naive or in UTC."""
        known: Any = self._bare
        declared = all(
            kind is NoneType or kind in known.simple.get(name, ()) or known.hints.get(name) in TIME_HINTS.get(kind, ())
            for name, kind in zip(known.fields, shape)
        )
        if declared and len(self._shapes) < SHAPES and loads(text).keys() == known.fields.keys():
            self._shapes[shape] = [index for index, kind in enumerate(shape) if kind is datetime]

    def _comes_back(self, text: bytes, value: Any) -> bool:
        self._tries = True
        try:
            return self._alike(self.give(text), value)
        finally:
            self._tries = False

    def give(self, text: bytes) -> Any:
        """Decodes a value that `keep` or another program has written."""
        if text[:1] == MARK:
            return self._exact.read(text)
        if self._former and any(name in text for name in self._former):
            return self._decode_slowly(text)
        try:
            return self._decode(text)
        except msgspec.DecodeError:
            self._misfits += 1
            if self._misfits > MISFITS:
                self._decode = self._decode_slowly
            return self._decode_slowly(text)

    def _decode_slowly(self, text: bytes) -> Any:
        return self._shape(self._type, loads(text))

    def _shape(self, type_: Any, raw: Any) -> Any:
        """Converts parsed JSON to a type. Annotations are not enforced, so a part that does not fit is returned unchanged."""
        kind, args = parts(type_)
        if raw is None:
            return None
        if kind in UNIONS:
            return self._shape_any(args, raw)
        if (known := self._known.get(kind)) and isinstance(raw, (dict, list)):
            if self._strict and not known.fits(raw):
                raise Unkept(f"the value is not a {kind.__name__}")
            return self._shape_fields(kind, known, raw if isinstance(raw, dict) else dict(zip(known.listed or known.fields, raw)))
        if isinstance(raw, dict) and isinstance(kind, type) and issubclass(kind, Mapping):
            return self._shape_dict(kind, args, raw)
        if isinstance(raw, list) and isinstance(kind, type) and issubclass(kind, Iterable) and not issubclass(kind, NO_LISTS):
            every = args[:1] * len(raw) if args[1:] in ((), (...,)) else args
            if self._strict and every and len(every) != len(raw):
                raise Unkept(f"the value has {len(raw)} parts instead of {len(every)}")
            made = [self._shape(part, found) for part, found in zip((*every, *[Any] * len(raw)), raw)]
            return kind(made) if kind in (set, frozenset, tuple, deque) else made
        try:
            return msgspec.convert(raw, type_, str_keys=True)
        except (msgspec.ValidationError, TypeError):
            return self._as_it_is(kind, raw)

    def _as_it_is(self, kind: Any, raw: Any) -> Any:
        if belongs(raw, kind):
            return raw
        name = getattr(kind, "__name__", str(kind))
        if self._strict or isinstance(kind, type) and issubclass(kind, Enum):
            raise Unkept(f"{raw!r:.60} is not a valid {name}")
        if name not in self._told and not self._tries:
            self._told.add(name)
            log.warning("%s: its type says %s, which %.60r does not match; it stays as it is", self._state, name, raw)
        return raw

    def _shape_any(self, args: tuple[Any, ...], raw: Any) -> Any:
        """Converts a value to the first union member that fits the value exactly, or else to the first member that the value can
        be converted to.
        """
        if type(raw) in (int, float) and type(raw) in args:
            return raw  # it could become a Decimal, too
        problem: Exception = Unkept("the stored value fits none of the declared types")
        whole = [arg for arg in args if parts(arg)[0] not in ATOMS] if isinstance(raw, (dict, list)) else []
        before = self._strict
        try:
            for strict in (True,) if before else (True, False):
                self._strict = strict
                for arg in whole or args:
                    try:
                        return self._shape(arg, raw)
                    except ValueError as error:
                        problem = error
        finally:
            self._strict = before
        raise problem

    def _shape_fields(self, kind: Any, known: Known, raw: dict[str, Any]) -> Any:
        raw = known.renamed(raw)
        if known.validates:
            return kind.model_validate_json(dumps(raw))
        hints, simple = known.hints, known.simple
        made = {
            name: found if type(found) in simple.get(name, ()) else self._shape(hints.get(name, Any), found)
            for name, found in raw.items()
        }
        return made if typing.is_typeddict(kind) else known.make(made)

    def _shape_dict(self, kind: Any, args: tuple[Any, ...], raw: dict[str, Any]) -> Any:
        key, part = (*args, int)[:2] if kind is Counter and args else args or (Any, Any)
        keys = [next(iter(msgspec.convert({name: None}, dict[key, None], str_keys=True))) for name in raw]  # type: ignore[valid-type]
        made = {name: self._shape(part, found) for name, found in zip(keys, raw.values())}
        if kind is defaultdict:
            return defaultdict(_factory(part), made)
        return kind(made) if kind in (Counter, OrderedDict) else made

    def _alike(self, made: Any, value: Any) -> bool:
        """Reports whether the decoded value equals the written value, with the same types in all its parts."""
        kind, other = type(made), type(value)
        if isinstance(made, _SCALARS):
            is_plain = kind is other or other in ATOMS or other.__module__ == "numpy"
            return is_plain and (made == value or made != made and value != value)
        if kind is not other:
            return False
        if isinstance(made, (datetime, time)):  # in a repeated hour, a time never equals one in another zone
            return made.isoformat() == value.isoformat()
        if kind is dict or isinstance(made, (list, tuple, dict, deque)):
            if len(made) != len(value):
                return False
            if kind is defaultdict and not self._make_alike(made.default_factory, value.default_factory):
                return False
            if isinstance(made, dict) and not all(map(self._alike, made.values(), value.values())):
                return False
            return all(map(self._alike, made, value))
        known = self._known.get(kind)
        if known and not known.validates:
            if hasattr(value, "__dict__") and len(value.__dict__) > len(known.fields):
                self._check_attributes(known, made, value)
            return all(map(self._alike, known.values(made), known.values(value)))
        if made == value or made != made and value != value:
            return True
        if isinstance(made, (set, frozenset)):
            return {_written(part) for part in made} == {_written(part) for part in value}
        beside = ("__pydantic_private__", "__pydantic_extra__")
        return known is not None and all(getattr(made, name) == getattr(value, name) for name in beside) and all(
            map(self._alike, known.values(made), known.values(value))
        )

    def _check_attributes(self, known: Known, made: Any, value: Any) -> None:
        """Raises Unkept for an attribute that is not a field of its class, unless creating the object restores it."""
        kind = type(value)
        for name in value.__dict__.keys() - known.fields.keys():
            if hasattr(getattr(kind, name, None), "__get__"):  # a cached property is recomputed
                continue
            own = value.__dict__[name]
            is_data = type(own) in (list, dict, *ATOMS) or self._exact.form(type(own)) is not None
            if name not in made.__dict__ or is_data and not self._alike(made.__dict__[name], own):
                raise Unkept(f"{kind.__name__}.{name} is not a field of its class, so it would be lost; declare it as a field")

    def _make_alike(self, one: Callable[[], Any] | None, other: Callable[[], Any] | None) -> bool:
        """Reports whether two defaultdict factories are the same, or produce the same value, like int and `lambda: 0`."""
        return one is other or one is not None and other is not None and self._alike(one(), other())

    def _lost(self, made: Any, value: Any) -> str:
        """Describes where a value and its decoded copy differ. The result is empty if the difference is not confined to one part.
        """
        known, pairs = self._known.get(type(value)), []
        if type(made) is not type(value):
            return ""
        if known:
            pairs = [(f".{name}", *pair) for name, *pair in zip(known.fields, known.values(made), known.values(value))]
        elif isinstance(value, dict):
            pairs = [(f"[{key!r}]", made.get(key), part) for key, part in value.items()]
        elif isinstance(value, (list, tuple)):
            pairs = [(f"[{at}]", *pair) for at, pair in enumerate(zip(made, value))]
        place = next(((name, *pair) for name, *pair in pairs if not self._alike(*pair)), None)
        return "" if place is None else f" (at {place[0]}{self._lost(*place[1:]).removeprefix(' (at ').removesuffix(')')})"


def _factory(part: Any) -> Callable[[], Any] | None:
    """Returns the default_factory for a defaultdict whose values are of type `part`."""
    kind, args = parts(part)
    if kind is defaultdict:
        return partial(defaultdict, _factory((*args, Any, Any)[1]))
    return kind if kind in ATOMS or kind in (list, dict, set, tuple) else None


def _written(part: Any) -> Any:
    """Returns an element of a set, with its times in their written form."""
    if isinstance(part, tuple):
        return tuple(map(_written, part))
    return part.isoformat() if isinstance(part, (datetime, time)) else part

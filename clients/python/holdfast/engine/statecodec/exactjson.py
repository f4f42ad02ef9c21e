"""A JSON encoding that restores values exactly (docs/internals/protocol.md, 5.9).

Most values are plain JSON. A text that begins with a space is extended JSON. In extended JSON, an object whose only key begins
with $ encodes a value that JSON cannot represent, such as {"$tuple":[1,2]}."""

from __future__ import annotations

import json
import numbers
from base64 import b64decode, b64encode
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterable, Iterator
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from fractions import Fraction
from itertools import chain
from math import isfinite
from operator import index, itemgetter
from typing import Any, NamedTuple
from uuid import UUID

import msgspec

ATOMS = {str, int, float, bool, type(None)}
EXACT = ATOMS - {float}  # JSON can represent all values of these types
MARK = b" "

encode, decode = msgspec.json.Encoder().encode, msgspec.json.Decoder().decode
dumps = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode


class Unkept(ValueError):
    """A value, or a part of one, that cannot be stored."""


class Form(NamedTuple):
    """The encoding of a type's values: the content of an object whose only key is a $ followed by the name."""

    name: str
    take: Callable[[Any], Any]
    make: Callable[[Any], Any]


class Nameless:
    """A value of a class that the declared type does not name. It may be in a field that has been removed."""

    def __init__(self, name: str) -> None:
        self.name = name


def full_name(kind: type) -> str:
    """Returns the qualified name of a class, for when another class has the same short name."""
    return f"{kind.__module__}.{kind.__qualname__}"


def _text(value: Any) -> str:
    return b64encode(value).decode()


FACTORIES = {"None": None} | {kind.__name__: kind for kind in (int, float, str, bool, list, dict, set, tuple)}


def _default_dict(value: defaultdict[Any, Any]) -> list[Any]:
    for name, factory in FACTORIES.items():
        if value.default_factory is factory:
            return [name, dict(value)]
    made = value.default_factory() if value.default_factory else None
    for name, factory in FACTORIES.items():  # such as lambda: 0
        if factory is type(made) and made == factory():
            return [name, dict(value)]
    raise Unkept(
        "the default_factory of a defaultdict cannot be kept, unless it returns the default of a "
        "built-in type such as int or list; declare a "
        "type such as defaultdict[str, defaultdict[str, int]] instead"
    )


FORMS = {
    tuple: Form("tuple", list, tuple),
    set: Form("set", list, set),
    frozenset: Form("frozenset", list, frozenset),
    bytes: Form("bytes", _text, b64decode),
    bytearray: Form("bytearray", _text, lambda text: bytearray(b64decode(text))),
    datetime: Form("datetime", datetime.isoformat, datetime.fromisoformat),
    date: Form("date", date.isoformat, date.fromisoformat),
    time: Form("time", time.isoformat, time.fromisoformat),
    timedelta: Form("timedelta", lambda d: [d.days, d.seconds, d.microseconds], lambda parts: timedelta(*parts)),
    Decimal: Form("Decimal", str, Decimal),
    Fraction: Form("Fraction", str, Fraction),
    complex: Form("complex", str, complex),
    UUID: Form("UUID", str, UUID),
    Counter: Form("Counter", dict, Counter),
    OrderedDict: Form("OrderedDict", dict, OrderedDict),
    defaultdict: Form("defaultdict", _default_dict, lambda parts: defaultdict(FACTORIES[parts[0]], parts[1])),
    deque: Form("deque", lambda d: [list(d), d.maxlen], lambda parts: deque(*parts)),
}

BASES: dict[type, Callable[[Any], Any]] = {
    str: str.__str__, int: int.__int__, float: float.__float__, tuple: tuple, list: list, dict: dict, bytes: bytes, set: set,
    frozenset: frozenset,
}
"""The base types that stand for instances of unknown subclasses in keys, and for those of numpy."""

FOREIGN: dict[type, Callable[[Any], Any]] = {
    datetime: lambda value: datetime.fromisoformat(datetime.isoformat(value)), numbers.Integral: index, numbers.Real: float,
}
"""The base types for times and numbers from other packages, such as pandas and numpy."""


def of_numpy(value: Any) -> Any:
    """Converts a numpy bool or float to its Python type, and returns anything else unchanged."""
    kind = type(value)
    if kind.__module__ != "numpy":
        return value
    if kind.__name__ in ("bool", "bool_"):
        return bool(value)
    return float(value) if isinstance(value, numbers.Real) and not isinstance(value, numbers.Integral) else value


def plain(value: Any) -> bool:
    """Reports whether plain JSON restores a value exactly. That holds only for lists, dicts with string keys, and scalars. NaN
    and the infinities are not JSON, and msgspec would write null for them."""
    kind = type(value)
    if kind is dict:
        for key in value:
            if type(key) is not str:
                return False
        value = value.values()
    elif kind is not list:
        return isfinite(value) if kind is float else kind in ATOMS
    for part in value:  # noqa: SIM110 - a generator for all() takes twice as long
        if type(part) not in EXACT and not plain(part):
            return False
    return True


def all_plain(values: list[Any], depth: int = 2) -> bool:
    """Reports whether `plain` holds for all values. It checks the values level by level, in loops that run in C, down to the
    given depth of lists and dicts."""
    kinds = set(map(type, values))
    if kinds <= ATOMS:
        return float not in kinds or all_finite(values)
    if depth and kinds == {list}:
        return all_plain(list(chain.from_iterable(values)), depth - 1)
    if depth and kinds == {dict}:
        return has_text_keys(values) and all_plain(list(chain.from_iterable(map(dict.values, values))), depth - 1)
    return all(map(plain, values))


def all_finite(values: Iterable[Any]) -> bool:
    """Reports whether the floats among the values are finite."""
    return all(map(isfinite, filter(float.__instancecheck__, values)))


def has_text_keys(dicts: Iterable[dict[Any, Any]]) -> bool:
    """Reports whether all keys of the dicts are plain strings."""
    return set(map(type, chain.from_iterable(dicts))) <= {str}


def any_extended(texts: Iterable[bytes]) -> bool:
    """Reports whether one of the texts is extended JSON."""
    return MARK in bytes(map(itemgetter(0), texts))


def loads(text: bytes) -> Any:
    """Parses JSON. It also accepts NaN and Infinity, which are not JSON but which Python writes."""
    try:
        return decode(text)
    except msgspec.DecodeError:
        return json.loads(text)


def _advice(kind: type) -> str:
    return (
        " unless the type of the state names this class: declare the type in the state's descriptor, as `accumulator_type`"
        f" or `row_type`, or with returns({kind.__name__}) on the stream before a window or a join"
    )


class ExactJson:
    """Encodes the values of one state. `forms` holds the encodings of the program's own classes. With `of_keys`, an instance
    of any other subclass is stored as its base type, to which it is equal."""

    def __init__(self, forms: dict[type, Form], *, of_keys: bool = False) -> None:
        self._of_keys, self._forms = of_keys, FORMS | forms
        self._makers: dict[str, Callable[[Any], Any]] = {f"${full_name(kind)}": form.make for kind, form in forms.items()}
        self._makers |= {f"${form.name}": form.make for form in self._forms.values()} | {"$dict": dict}
        self._read = json.JSONDecoder(object_hook=self._made).decode
        self._nameless = False  # set if the value being read contains a Nameless

    def rename(self, today: str, before: str) -> bool:
        """Registers the former name of a class, which stored values use. Reports whether a class has the current name."""
        if (make := self._makers.get(f"${today}")) and f"${before}" not in self._makers:
            self._makers[f"${before}"] = make
        return make is not None

    def keep(self, value: Any) -> bytes:
        """Encodes a value whose type is not declared."""
        if plain(value):
            return encode(value)
        text = self.write(value)
        return MARK + text if b'{"$' in text else text

    def give(self, text: bytes) -> Any:
        """Decodes a value that `keep` or another program has written."""
        if text[:1] == MARK:
            return self.read(text)
        try:
            return decode(text)  # `loads`, without a call
        except msgspec.DecodeError:
            return json.loads(text)

    def keep_all(self, values: list[Any]) -> list[bytes] | None:
        """Encodes many values at once. Returns None if the values need `keep`."""
        return list(map(encode, values)) if all_plain(values) else None

    def give_all(self, texts: list[bytes]) -> list[Any] | None:
        """Decodes many values at once. Returns None if the texts need `give`."""
        return None if any_extended(texts) else list(map(decode, texts))

    def form(self, kind: type) -> Form | None:
        return self._forms.get(kind)

    def write(self, value: Any) -> bytes:
        """Returns the extended JSON of a value, without the leading space."""
        try:
            return dumps(self.raw(value)).encode()
        except Unkept as error:
            where = next(self._places(value, error.args[-1]), "") if len(error.args) > 1 else ""
            raise Unkept(error.args[0] + (f" (at {where})" if where else "")) from None

    def read(self, text: bytes) -> Any:
        self._nameless = False
        value = self._read(text.decode())
        if self._nameless:
            try:
                self.raw(value)
            except Unkept as error:
                if isinstance(part := error.args[-1], Nameless):
                    what = f"it has a {part.name}, which the declared type does not name"
                    today = next((name[1:] for name in self._makers if name.endswith(f".{part.name}")), "")
                    renamed = {today: part.name} if today else ""
                    raise Unkept(f"{what}; if it was renamed, pass renamed={renamed}") from None
        return value

    def raw(self, value: Any) -> Any:
        """Converts a value to the types of plain JSON."""
        kind = type(value)
        if kind in ATOMS:
            return value
        if kind is list:
            return list(map(self.raw, value))
        if kind is dict:
            if set(map(type, value)) <= {str} and not (len(value) == 1 and next(iter(value)).startswith("$")):
                return dict(zip(value, map(self.raw, value.values())))
            return {"$dict": [[self.raw(key), self.raw(part)] for key, part in value.items()]}
        if form := self._forms.get(kind):
            return {f"${form.name}": self.raw(form.take(value))}
        if type(made := of_numpy(value)) in ATOMS:
            return made
        for base, make in (BASES | FOREIGN).items():
            if isinstance(value, base):
                try:
                    made = make(value)
                except TypeError:  # numpy's timedelta64 claims to be a number
                    break
                is_foreign = base in FOREIGN and (base is not datetime or made == value)
                if self._of_keys or is_foreign or kind.__module__ == "numpy":
                    return self.raw(made)
                raise Unkept(f"a {kind.__name__} would come back as {type(made).__name__}{_advice(kind)}", value)
        has_fields = any(hasattr(kind, name) for name in ("__dataclass_fields__", "model_fields", "__struct_fields__"))
        raise Unkept(f"a {kind.__name__} cannot be kept{_advice(kind) if has_fields or issubclass(kind, Enum) else ''}", value)

    def _made(self, found: dict[str, Any]) -> Any:
        if len(found) == 1:
            ((key, content),) = found.items()
            if key.startswith("$"):
                if key in self._makers:
                    return self._makers[key](content)
                self._nameless = True
                return Nameless(key[1:])
        return found

    def _places(self, value: Any, part: Any) -> Iterator[str]:
        """Locates a part within a value."""
        if value is part:
            yield ""
        parts: Iterable[tuple[str, Any]] = ()
        if isinstance(value, dict):
            parts = ((f"[{key!r}]", found) for key, content in value.items() for found in (key, content))
        elif isinstance(value, (list, tuple, set, frozenset, deque)):
            parts = ((f"[{at}]", found) for at, found in enumerate(value))
        elif (form := self._forms.get(type(value))) and isinstance(fields := form.take(value), dict):
            parts = ((f".{name}", found) for name, found in fields.items())
        for place, found in parts:
            yield from (place + rest for rest in self._places(found, part))

"""Inspects a declared type: which of the program's own classes the type contains, and whether state can store them all."""

from __future__ import annotations

import dataclasses
import inspect
import sys
import types
import typing
from base64 import b64decode, b64encode
from collections import Counter
from collections.abc import Callable, Iterable
from enum import Enum
from functools import partial
from operator import attrgetter
from typing import Any, get_args, get_origin
from weakref import WeakKeyDictionary

import msgspec
from google.protobuf.message import Message

from .exactjson import ATOMS, BASES, FORMS, Form, Unkept, full_name

UNIONS = (typing.Union, types.UnionType)
_MARKS = {"Required", "NotRequired", "ReadOnly", "Final", "ClassVar"}  # of typing, and of typing_extensions


def parts(type_: Any) -> tuple[Any, tuple[Any, ...]]:
    """Splits a type into its origin and its arguments, and drops mere annotations."""
    while True:
        origin = get_origin(type_)
        if hasattr(type_, "__metadata__"):  # Annotated
            type_ = type_.__origin__
        elif hasattr(type_, "__supertype__"):  # NewType
            type_ = type_.__supertype__
        elif type(type_).__name__ == "TypeAliasType":
            type_ = type_.__value__
        elif getattr(origin, "_name", "") in _MARKS:
            (type_,) = get_args(type_)
        elif isinstance(type_, (str, typing.ForwardRef)) or type(type_).__hash__ is None:  # a name, or no type at all
            return Any, ()
        else:
            return origin or type_, get_args(type_)


def belongs(value: Any, kind: Any) -> bool:
    """Reports whether a value is an instance of the given type, which may be abstract, such as numbers.Real."""
    try:
        return kind in (Any, object) or isinstance(value, kind)
    except TypeError:
        return False


def same(value: Any) -> Any:
    return value


def simple_types(hint: Any) -> set[type]:
    """Returns the scalar types (number, string or null) that a type allows. The result is empty if the type allows anything else.
    """
    kind, args = parts(hint)
    found = [simple_types(arg) for arg in args] if kind in UNIONS else []
    return {kind} & ATOMS if not found else set().union(*found) if all(found) else set()


def fields_of(kind: type) -> dict[str, Callable[[], Any] | None] | None:
    """Returns the fields of a class, each with its default factory or None. Returns None for a class without fields."""
    made: list[tuple[str, Any, Any]]
    if dataclasses.is_dataclass(kind):
        missing: Any = dataclasses.MISSING
        made = [(field.name, field.default, field.default_factory) for field in dataclasses.fields(kind)]
    elif issubclass(kind, msgspec.Struct):
        missing = msgspec.NODEFAULT
        made = [(field.name, field.default, field.default_factory) for field in msgspec.structs.fields(kind)]
    elif issubclass(kind, tuple) and hasattr(kind, "_fields"):
        missing = dataclasses.MISSING
        made = [(name, kind._field_defaults.get(name, missing), missing) for name in kind._fields]  # type: ignore[attr-defined]
    elif hasattr(kind, "model_validate_json"):
        found = kind.model_fields.items()  # type: ignore[attr-defined]
        return {name: None if field.is_required() else _default_of(field) for name, field in found}
    else:
        return None
    return {
        name: factory if factory is not missing else None if default is missing else partial(same, default)
        for name, default, factory in made
    }


def is_bare(kind: type) -> bool:
    """Reports whether a dataclass or a Struct has no code of its own that runs when its fields are set or read."""
    if not dataclasses.is_dataclass(kind) and not issubclass(kind, msgspec.Struct) or hasattr(kind, "__post_init__"):
        return False
    attributes = [inspect.getattr_static(kind, name, None) for name in fields_of(kind) or ()]
    return not _constructs(kind) and all(inspect.ismemberdescriptor(one) or not hasattr(one, "__get__") for one in attributes)


def _constructs(kind: type) -> bool:
    """Reports whether a dataclass has a user-written __init__."""
    code = getattr(kind.__init__, "__code__", None)  # type: ignore[misc]
    return code is not None and code.co_filename != "<string>" and dataclasses.is_dataclass(kind)


def _default_of(field: Any) -> Callable[[], Any]:
    return lambda: field.get_default(call_default_factory=True)


def _message(message: Message) -> str:
    return b64encode(message.SerializeToString(deterministic=True)).decode()


class Known:
    """A user-defined class that has fields."""

    def __init__(self, kind: type, fields: dict[str, Callable[[], Any] | None]) -> None:
        self.kind, self.fields = kind, fields
        self.former: dict[str, str] = {}  # maps former names and JSON names to field names
        self.hints: dict[str, Any] = {}
        self.simple: dict[str, set[type]] = {}  # the types of the fields that are numbers or strings
        self.validates = hasattr(kind, "model_validate_json")  # a model of pydantic
        self.tag: dict[str, Any] = {}  # the tag that JSON has in addition to the fields
        self.listed: tuple[str, ...] = tuple(fields) if issubclass(kind, tuple) else ()  # what a list in JSON has
        if issubclass(kind, msgspec.Struct):
            self._add_config(kind)
        self.constructs = _constructs(kind)
        names = tuple(fields)
        self.values: Callable[[Any], tuple[Any, ...]] = lambda value: tuple(getattr(value, name) for name in names)
        if len(names) > 1:
            self.values = attrgetter(*names)

    def _add_config(self, struct: type[msgspec.Struct]) -> None:
        config, fields = struct.__struct_config__, msgspec.structs.fields(struct)
        self.former = {field.encode_name: field.name for field in fields if field.encode_name != field.name}
        self.tag = {} if config.tag_field is None else {config.tag_field: config.tag}
        self.listed = (*self.tag, *self.fields) if config.array_like else ()

    def fits(self, raw: dict[str, Any] | list[Any]) -> bool:
        """Reports whether parsed JSON has only fields that an instance can have."""
        if isinstance(raw, list):
            return 0 < len(self.listed) >= len(raw)
        names = {*(self.fields or self.hints), *self.tag}
        return not self.listed and self.tag.items() <= raw.items() and (self.validates or self.renamed(raw).keys() <= names)

    def take(self, value: Any) -> dict[str, Any]:
        return dict(zip(self.fields, self.values(value)))

    def renamed(self, found: dict[str, Any]) -> dict[str, Any]:
        """Returns the stored fields under their current names."""
        old = {before: name for before, name in self.former.items() if before in found and name not in found}
        return {old.get(name, name): value for name, value in found.items()} if old else found

    def make(self, found: dict[str, Any]) -> Any:
        """Creates an instance with exactly the stored fields, regardless of how the constructor would change those fields."""
        found, content = self.renamed(found), {}
        for name, default in self.fields.items():
            if name in found:
                content[name] = found[name]
            elif default is not None:
                content[name] = default()
            else:
                raise Unkept(
                    f"the stored value has no field {name!r}, and {self.kind.__name__} has no default for it: "
                    "add one, or convert "
                    "stored values with type_version= and migrate="
                )
        if not dataclasses.is_dataclass(self.kind):
            return getattr(self.kind, "model_construct", self.kind)(**content)
        try:
            made = self.kind(**{field.name: content[field.name] for field in dataclasses.fields(self.kind) if field.init})
        except TypeError:  # it has parameters that are not fields
            made = object.__new__(self.kind)
        for name, value in content.items():
            object.__setattr__(made, name, value)
        return made


def hints_of(kind: type) -> tuple[dict[str, Any], str]:
    """Returns the types of a class's fields. If some types cannot be resolved, also returns the reason."""
    try:
        return typing.get_type_hints(kind, include_extras=True), ""
    except Exception:  # annotations may be any text
        return _hints_one_by_one(kind)


def _hints_one_by_one(kind: type) -> tuple[dict[str, Any], str]:
    hints: dict[str, Any] = {}
    fields, problems = fields_of(kind), ""
    for base in reversed(kind.__mro__[:-1]):
        for name, annotation in inspect.get_annotations(base).items():
            if fields is not None and name not in fields:
                continue
            try:
                hints[name] = look_up(annotation, base)
            except Exception as error:  # a name known only to type checkers, so the value decides
                problems += f"; the annotation of {kind.__qualname__}.{name} cannot be looked up: {error}"
    return hints, problems


_looked_up: WeakKeyDictionary[Any, dict[str, Any]] = WeakKeyDictionary()


def look_up(annotation: Any, owner: Any) -> Any:
    """Resolves an annotation of a class or a function, which may be a string. The result is cached, because the enclosing
    variables belong to the thread that calls `execute`, and attempts need the type too."""
    found = _looked_up.setdefault(owner, {})
    if (name := repr(annotation)) not in found:
        names = {**vars(owner), **vars(sys.modules.get(owner.__module__, typing)), **_variables_around(owner)}
        alone = type("alone", (), {"__module__": owner.__module__, "__annotations__": {"it": annotation}})
        found[name] = typing.get_type_hints(alone, None, names, include_extras=True)["it"]
    return found[name]


def _variables_around(owner: Any) -> dict[str, Any]:
    """Returns the local variables of the function in which a class or a function is defined, while that function is running."""
    function = owner.__qualname__.rpartition(".<locals>.")[0].rpartition(".")[2]
    frame: types.FrameType | None = sys._getframe() if function else None
    while frame is not None:
        if frame.f_code.co_name == function and frame.f_globals.get("__name__") == owner.__module__:
            return frame.f_locals
        frame = frame.f_back
    return {}


def _is_abstract(kind: type) -> bool:
    """Reports whether a type, such as numbers.Real or Hashable, only describes behaviour that JSON values have."""
    try:
        return any(issubclass(known, kind) for known in (*ATOMS, list, dict))
    except TypeError:
        return False


def _is_json_for_pydantic(type_: Any) -> bool:
    """Reports whether pydantic can store a field of the given type as JSON. For example, it can store URLs and paths, but not
    secrets.
    """
    from pydantic import TypeAdapter  # the program has pydantic, or there would be no model

    try:
        return "writeOnly" not in str(TypeAdapter(type_).json_schema(mode="serialization"))
    except Exception:
        return False


class Types:
    """The classes that a declared type contains. Raises Unkept for a class that state cannot store."""

    def __init__(self, type_: Any) -> None:
        self.known: dict[Any, Known] = {}
        self.forms: dict[type, Form] = {}
        self.unread = ""  # why some classes may be missing
        self._look(type_, "it")
        names = Counter([form.name for form in FORMS.values()] + ["dict"] + [form.name for form in self.forms.values()])
        for kind, form in self.forms.items():
            if names[form.name] > 1:  # use full names, because the order of the classes may change
                self.forms[kind] = form._replace(name=full_name(kind))

    def _look(self, type_: Any, place: str) -> None:
        kind, args = parts(type_)
        if isinstance(type_, (str, typing.ForwardRef)):
            name = getattr(type_, "__forward_arg__", type_)
            self.unread += f"; it has the text {name!r} in place of a class"
        elif kind in UNIONS:
            self._any_of(args, place)
        elif not isinstance(kind, type) or kind in ATOMS or kind in (Any, object) or kind in self.known:
            return  # also Literal and a TypeVar
        elif issubclass(kind, Enum):
            self._add(kind, attrgetter("value"), kind)
        elif issubclass(kind, Message):
            made: Any = kind
            self._add(kind, _message, lambda text: made.FromString(b64decode(text)))
        elif typing.is_typeddict(kind):
            self._fields(Known(dict, {}), kind)
        elif (fields := fields_of(kind)) is not None:
            known = Known(kind, fields)
            self._add(kind, known.take, known.make)
            self._fields(known, kind)
        elif kind in FORMS or kind in BASES or issubclass(kind, Iterable) and kind.__module__ == "collections.abc":
            for arg in args:
                self._look(arg, place)
        elif base := next((base for base in BASES if issubclass(kind, base)), None):
            self._add(kind, BASES[base], kind)
        elif not _is_abstract(kind):
            raise Unkept(f"{place} has the type {kind.__qualname__}, which a state cannot keep")

    def _any_of(self, args: Iterable[Any], place: str) -> None:
        """Checks a union. One member that can be stored is enough, because the actual value is checked later."""
        problems = []
        for arg in args:
            try:
                self._look(arg, place)
            except Unkept as error:
                problems.append(error)
        if len(problems) == len(tuple(args)):
            raise problems[0]

    def _fields(self, known: Known, kind: type) -> None:
        self.known[kind] = known
        if known.validates:
            self._complete(kind)
        known.hints, unread = hints_of(kind)
        self.unread += unread
        known.simple = {name: simple for name, hint in known.hints.items() if (simple := simple_types(hint))}
        for name, default in (known.fields or dict.fromkeys(known.hints)).items():
            hint = known.hints.get(name, Any)
            try:
                self._look(hint, f"the field {name!r} of {kind.__qualname__}")
            except Unkept:
                if (default is None or default() is not None) and not (known.validates and _is_json_for_pydantic(hint)):
                    raise

    def _complete(self, model: Any) -> None:
        """Lets a pydantic model resolve references to classes that were defined after the model."""
        try:
            model.model_rebuild()
        except NameError as error:
            raise Unkept(f"{model.__qualname__} names a class that does not exist: {error}".partition("\n")[0]) from None

    def _add(self, kind: type, take: Callable[[Any], Any], make: Callable[[Any], Any]) -> None:
        self.forms[kind] = Form(kind.__qualname__, take, make)

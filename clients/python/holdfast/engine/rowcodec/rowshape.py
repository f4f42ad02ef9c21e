"""Rewrites JSON so that msgspec reads it by the rules that all readers share (clients/conformance/reading.json)."""

from __future__ import annotations

import logging
import re
from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from contextlib import suppress
from datetime import date, datetime, time
from decimal import Decimal
from functools import lru_cache
from string import ascii_lowercase, ascii_uppercase
from typing import Any

import msgspec
from msgspec import Raw

from holdfast.engine.statecodec.typewalk import parts

from .columns import Column, columns_of
from .names import alike, fold
from .rowforms import INTEGER_DIGITS, branches_of

NULL = Raw(b"null")
SPACE = b" \t\r\n"
MEANS_NULL = re.compile(rb'"\s*((?i:na|#?n\\?/a|null)|\\\\N)?\s*"')
NUMBER = re.compile(rb'("?)([-+]?\d{1,1000}(\.\d{1,1000})?([eE][-+]?\d{1,3})?)\1')
LITERAL = re.compile(rb"true|false|-?\d+(\.\d+)?([eE][-+]?\d+)?")
WITHOUT_TEXT = bool, int, float, Decimal, date, datetime, time
LOWER_CASE = bytes.maketrans(ascii_uppercase.encode(), ascii_lowercase.encode())
WATCHED_ROWS, MOST_OTHERS, MOST_SHOWN = 1000, 64, 8
FILLS, DIFFERS = 1, 2  # another spelling has filled its field; it has occurred beside the exact name, with another value
MOST_SPELLINGS, SEARCH_EVERY = 1024, 100_000

log = logging.getLogger("holdfast")

members = msgspec.json.Decoder(dict[str, Raw]).decode
_elements = msgspec.json.Decoder(list[Raw]).decode
_encode = msgspec.json.Encoder().encode
_fold = lru_cache(1024)(fold)


@lru_cache(1024)
def _warn_once(text: str) -> None:
    log.warning("%s", text)


def _folded(text: bytes) -> bytes:
    return text.translate(LOWER_CASE, SPACE + b"_.-")


class Part:
    """A part of a type. This base class is for the parts that msgspec reads without help."""

    def conform(self, raw: Raw) -> Raw:
        """Returns a value in the notation that msgspec expects. A value that does not fit is returned unchanged."""
        return raw

    def note(self, raw: Raw) -> None:
        """Notes the names in a value of one of the first rows."""


class Text(Part):
    def conform(self, raw: Raw) -> Raw:
        text = bytes(raw)
        return Raw(b'"%s"' % text) if LITERAL.fullmatch(text) else raw


class Scalar(Part):
    """A number, a boolean or a time."""

    def __init__(self, kind: type) -> None:
        self._kind = kind

    def conform(self, raw: Raw) -> Raw:
        text = bytes(raw)
        if MEANS_NULL.fullmatch(text):
            return NULL
        if self._kind is bool and text in (b'"true"', b'"false"'):
            return Raw(text[1:-1])
        if self._kind is int and not text.isdigit() and (found := NUMBER.fullmatch(text)):
            number = Decimal(found[2].decode())
            if number.adjusted() < INTEGER_DIGITS and number == int(number):
                return Raw(b"%d" % int(number))
        return raw


class Container(Part):
    """An array, or a map if `opening` is a brace."""

    def __init__(self, opening: bytes, element: Part) -> None:
        self._opening, self._element = opening, element

    def conform(self, raw: Raw) -> Raw:
        if bytes(raw)[:1] != self._opening:
            return raw
        if self._opening == b"[":
            return Raw(_encode(list(map(self._element.conform, _elements(raw)))))
        return Raw(_encode({key: self._element.conform(value) for key, value in members(raw).items()}))

    def note(self, raw: Raw) -> None:
        if bytes(raw)[:1] == self._opening:
            for element in _elements(raw) if self._opening == b"[" else members(raw).values():
                self._element.note(element)


class Fields(Part):
    """A class with named fields."""

    def __init__(self, name: str, columns: list[Column]) -> None:
        self._name = name
        self.parts: dict[str, Part] = {column.name: Part() for column in columns}
        self.optional = [column.name for column in columns if column.has_default]
        self._by_fold = {fold(column.name): column.name for column in reversed(columns)}
        self._null_if_absent = {c.name: NULL for c in columns if c.nullable() and not c.has_default}
        self._default_if_null = [c.name for c in columns if c.has_default and not c.nullable()]
        self._required = [c.name for c in columns if not c.has_default and not c.nullable()]
        self.missing = set(self.parts)  # the fields that no object has had, and that have not been reported
        self.others: list[str] = []  # the names that no field takes
        self._spellings: dict[str, int] = {}  # what is known about other spellings of the fields' names

    def respelled(self, found: dict[str, Raw], fills: int = FILLS) -> dict[str, Raw]:
        """Returns the members of an object by the names of their fields. An exact name wins over other spellings, and one that
        has turned out to be another field keeps its name. `fills` is 0 if the object is only looked at.
        """
        if found.keys() <= self.parts.keys():
            return found
        named = {}
        for name, raw in found.items():
            field = name if name in self.parts else self._by_fold.get(_fold(name), name)
            if field != name and not self._fills(name, field, found, fills):
                field = name
            elif field in named:
                raise msgspec.ValidationError(f"two fields differ only in how the name `{field}` is spelled")
            named[field] = raw
        return named

    def _fills(self, name: str, field: str, found: dict[str, Raw], fills: int) -> bool:
        known = self._spellings.get(name, 0)
        learned = 0 if known & DIFFERS else fills
        if field in found:
            learned = 0 if found[field] == found[name] else DIFFERS
        if learned & ~known and (known or len(self._spellings) < MOST_SPELLINGS):
            self._spellings[name] = known | learned
        if learned == DIFFERS and known & FILLS:
            raise msgspec.ValidationError(
                f"earlier records have filled `{field}` from `{name:.100}`, which has turned out to be another field; "
                f"declare `{name:.100}` as well, so that each name fills only its own field"
            )
        return field not in found and not known & DIFFERS

    def conform(self, raw: Raw) -> Raw:
        if bytes(raw)[:1] != b"{":
            return raw
        found = self.respelled(members(raw))
        for name in self._required:
            if name not in found and (near := alike(name, [other for other in found if other not in self.parts])):
                raise msgspec.ValidationError(f"Object missing required field `{name}`; did you mean `{near[0]:.100}`?")
        for name in found.keys() & self.parts.keys():
            found[name] = self.parts[name].conform(found[name])
        for name in self._default_if_null:
            if found.get(name) == NULL:
                del found[name]
        return Raw(_encode(self._null_if_absent | found))

    def note(self, raw: Raw) -> None:
        if bytes(raw)[:1] != b"{":
            return
        known = len(self.others)
        for name, value in self.respelled(members(raw), fills=0).items():
            if name in self.parts:
                self.missing.discard(name)
                self.parts[name].note(value)
            elif len(self.others) < MOST_OTHERS and name not in self.others:
                self.others.append(name)
        if len(self.others) > known:
            self.report(alike)

    def report(self, candidates: Callable[[str, list[str]], list[str]]) -> None:
        """Warns of each missing field for which there are candidates among the other names."""
        for field in sorted(self.missing):
            if names := [name[:40] for name in candidates(field, self.others)]:
                self.missing.discard(field)
                _warn_once(
                    f"the first records have no field {field!r} for {self._name}, but they have {names}; "
                    "if you mean one of those, correct the name"
                )


def _columns_to_read(kind: Any) -> list[Column]:
    """Returns the columns of a class. A pydantic model may read a field by another name than it writes, or search for it."""
    aliases = {name: field.validation_alias for name, field in getattr(kind, "model_fields", {}).items()}
    named = [column._replace(name=aliases.get(column.field) or column.name) for column in columns_of(kind)]
    return [column for column in named if isinstance(column.name, str)]


def _labels_of(names: Iterable[str]) -> list[tuple[bytes, bytes]]:
    """Returns the text before the value of each name, as it is and folded."""
    return [(label := _encode(name) + b":", _folded(label)) for name in names]


class RowShape:
    """The names and the spellings of values that one type takes."""

    def __init__(self, type_: Any) -> None:
        self._classes: dict[Any, Fields] = {}
        self.has_decimals = False
        self.root = self._part(type_)
        self._takes_null = branches_of(type_) != [type_]
        self._unwatched = WATCHED_ROWS if self._classes else 0
        # msgspec refuses a row that lacks any other field, so only these names have to be searched for in every row.
        optional = {name for fields in self._classes.values() for name in fields.optional}
        self._labels = _labels_of(optional)
        self._all_labels = _labels_of({name for fields in self._classes.values() for name in fields.parts})
        self._searched = 0  # all names are searched for in the first WATCHED_ROWS of every SEARCH_EVERY rows
        self._has_wide_names = not all(map(str.isascii, optional))

    def _part(self, hint: Any) -> Part:
        branches = branches_of(hint)
        kind, args = parts(branches[0]) if len(branches) == 1 else (None, ())
        self.has_decimals = self.has_decimals or Decimal in branches or kind is Decimal
        if not isinstance(kind, type):
            return Part()
        if kind is str or kind in WITHOUT_TEXT:
            return Text() if kind is str else Scalar(kind)
        if kind not in self._classes and (columns := _columns_to_read(kind)):
            fields = self._classes[kind] = Fields(kind.__name__, columns)
            fields.parts = {column.name: self._part(column.hint) for column in columns}
        if kind in self._classes:
            return self._classes[kind]
        if args and issubclass(kind, Mapping):
            return Container(b"{", self._part(args[-1]))
        if args and issubclass(kind, (Sequence, Set)) and args[1:] in ((), (...,)):
            return Container(b"[", self._part(args[0]))
        return Part()

    def is_tombstone(self, row: bytes | None) -> bool:
        """Reports whether a record has no value. Some producers write null instead."""
        return row is None or row == b"null" and isinstance(self.root, Fields) and not self._takes_null

    def may_be_respelled(self, rows: Sequence[Any]) -> bool:
        """Reports whether some row may have another spelling of a field that msgspec would give its default. No row is parsed.
        Some rows are searched for all fields, to find a spelling that occurs beside the exact name.
        """
        labels = self._all_labels if self._searched < WATCHED_ROWS else self._labels
        self._searched = 0 if self._searched >= SEARCH_EVERY else self._searched + len(rows)
        if not labels or self._has_wide_names:
            return self._has_wide_names
        text = b"".join(rows)
        letters = _folded(text)
        return any(letters.count(folded) != text.count(label) for label, folded in labels)

    def search_closely(self, rows: int) -> None:
        """Makes `may_be_respelled` search for all fields in so many further rows, and in WATCHED_ROWS after those."""
        self._searched = -rows

    def conform(self, row: Any) -> bytes:
        """Returns a row with the names and the notation of the type. Raises msgspec.DecodeError."""
        return bytes(self.root.conform(Raw(bytes(row).strip(SPACE))))

    def conform_field(self, name: str, raw: Raw) -> Raw:
        """Is like `conform`, for one field of a row."""
        return self.root.parts.get(name, Part()).conform(raw) if isinstance(self.root, Fields) else raw

    def watch(self, rows: Sequence[Any]) -> None:
        """Looks for the fields in the first rows. A missing field is reported when a similar name turns up, or at the end."""
        if self._unwatched <= 0:
            return
        for row in rows[: self._unwatched]:
            with suppress(msgspec.DecodeError, ValueError, RecursionError):  # the row fails when it is read
                self.root.note(Raw(bytes(row or b"").strip(SPACE)))
            self._unwatched -= 1
            if not any(fields.missing for fields in self._classes.values()):
                self._unwatched = 0
                return
        if self._unwatched <= 0:
            for fields in self._classes.values():
                fields.report(lambda _, others: others[:MOST_SHOWN])

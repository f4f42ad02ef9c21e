"""The configuration keys. keys.json is generated from internal/config, which the nodes and the Go client use."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Iterator
from fractions import Fraction
from importlib import resources
from typing import Any, NamedTuple, TypeVar

T = TypeVar("T")

_DATA = json.loads(resources.files("holdfast").joinpath("keys.json").read_text(encoding="utf-8"))
_FLINK = _DATA["flink"]
PREFIX = "HOLDFAST_"

_MS = {
    **dict.fromkeys(("d", "day", "days"), 86_400_000), **dict.fromkeys(("h", "hour", "hours"), 3_600_000),
    **dict.fromkeys(("min", "m", "minute", "minutes"), 60_000), **dict.fromkeys(("s", "sec", "secs", "second", "seconds"), 1000),
    **dict.fromkeys(("", "ms", "milli", "millis", "millisecond", "milliseconds"), 1),
}
_BYTES = {"": 1, "b": 1, "byte": 1, "bytes": 1} | {
    unit: 1024**power
    for power, units in enumerate(("k kb kibibytes", "m mb mebibytes", "g gb gibibytes", "t tb tebibytes"), 1)
    for unit in units.split()
}
_ISO = re.compile(r"P(?=.)(?:(\d+)D)?(?:T(?=.)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?", re.IGNORECASE)


def _measure(text: str, units: dict[str, int], named: str) -> int:
    match = re.fullmatch(r"\s*(\d+)\s*([a-zA-Z]*)\s*", text)
    if match is None or match[2].lower() not in units:
        raise ValueError(f'"{text}" is not a whole number with one of the units {named}')
    return int(match[1]) * units[match[2].lower()]


def duration(text: str) -> int:
    """Parses a duration into ms, such as `5 s`, `10min` or `PT1M30S`. A bare number means ms."""
    if (iso := _ISO.fullmatch(text.strip())) is None:
        return _measure(text, _MS, "d, h, min, s and ms")
    return int(sum(Fraction(part or 0) * ms for part, ms in zip(iso.groups(), (86_400_000, 3_600_000, 60_000, 1000))))


def size(text: str) -> int:
    """Parses a size into bytes, such as `64 mb`. Units are powers of 1024."""
    return _measure(text, _BYTES, "b, kb, mb, gb and tb")


def _boolean(text: str) -> bool:
    if text.strip().lower() not in ("true", "false"):
        raise ValueError(f'"{text}" is neither true nor false')
    return text.strip().lower() == "true"


def _number(text: str) -> int:
    if not text.strip().isdecimal():
        raise ValueError(f'"{text}" is not a non-negative whole number')
    return int(text)


def _decimal(text: str) -> float:
    if not re.fullmatch(r"\s*[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?\s*", text):
        raise ValueError(f'"{text}" is not a number')
    return float(text)


_READ: dict[str, Callable[[str], Any]] = {
    "text": str, "bool": _boolean, "number": _number, "decimal": _decimal, "duration": duration, "size": size,
}


class Key:
    """One key, and how its values are read."""

    def __init__(self, name: str, tags: dict[str, Any]) -> None:
        self.name, self.type, self.for_jobs = name, tags["type"], tags["scope"] == "job"
        self.spellings = [name, *tags.get("old", ())]
        self.secret, self._tags = tags.get("secret", False), tags

    def read(self, text: str) -> tuple[Any, str]:
        """Returns the parsed value, and a note to log about the value. Raises ValueError if the value is invalid."""
        if (word := self._tags.get("zero_word")) and text.strip().lower() == word:
            return 0, ""
        value = self._word(text) if self.type == "text" else _READ[self.type](text)
        if self._tags.get("zero") and not value:
            return value, ""
        for bound, sign, where in ("min", 1, "below the minimum"), ("max", -1, "above the maximum"):
            limit = self._tags.get(bound)
            if limit is None or sign * value >= sign * (nearest := _READ[self.type](limit)):
                continue
            wrong = f"{text} is {where}, {limit}"
            if not self._tags.get("nearest"):
                raise ValueError(wrong)
            return nearest, f"{wrong}; {limit} counts" if sign < 0 else ""
        return value, ""

    def _word(self, text: str) -> str:
        """Parses one of the key's allowed words, which may have several spellings."""
        if self._tags.get("syntax") == "directory":
            return _directory(text)
        words = self._tags.get("values")
        if not words:
            return text
        wanted = _FLINK["values"].get(text.strip(), text.strip())
        for spellings in words:
            if wanted.lower() in map(str.lower, spellings):
                return spellings[0]
        if instead := self._tags.get("instead"):
            raise ValueError(f'"{text}" is not supported: {instead}')
        names, form = [spellings[0] for spellings in words], ""
        if open_ := self._tags.get("open"):
            if re.fullmatch(r"[a-z][a-z0-9_-]{0,31}", wanted):
                return wanted
            names.append(open_)
            form = ": a letter and up to 31 letters, digits, - and _, all of them lower case"
        raise ValueError(f'"{text}" is unknown; use {", ".join(names[:-1])} or {names[-1]}{form}')


def _directory(text: str) -> str:
    """Checks the scheme of a directory. The nodes validate the rest, because only they know what they allow."""
    if text.startswith("/"):
        raise ValueError(f'"{text}" has no scheme; a mount that every node has at the same path is written file://{text}')
    if not re.match(r"[A-Za-z][\w+.-]*:/", text):
        raise ValueError(f'"{text}" is not a directory URL; write it like file:///path, s3://bucket/path or hdfs://host:port/path')
    return text


def variable(key: str) -> str:
    """Returns the name of the environment variable for a key."""
    return PREFIX + re.sub("[.-]", "_", key).upper()


KEYS = {name: Key(name, tags) for name, tags in _DATA["keys"].items()}
BY_SPELLING = {spelling: key for key in KEYS.values() for spelling in key.spellings}
BY_VARIABLE = {variable(spelling): spelling for spelling in BY_SPELLING}


def is_no_key(name: str) -> bool:
    """Reports whether an environment variable has a meaning other than a configuration key."""
    named = any(name == known or known.endswith("*") and name.startswith(known[:-1]) for known in _DATA["variables"])
    return named or re.search(_DATA["foreign"], name) is not None


class Flink(NamedTuple):
    """A Flink key that either has no effect here or is rejected."""

    advice: str
    problem: str


def flink(key: str, value: str) -> Flink | None:
    """Returns how a Flink key that Holdfast does not have is treated."""
    advice, ignored = _find(_FLINK["ignored"], key)
    refused, longer = _find(_FLINK["refused"], key)
    if refused is not None and longer > ignored and value.strip().upper() not in refused.get("except", ()):
        return Flink("", f"this key of Flink is not supported: {refused['why']}")
    return Flink(advice or "", "") if ignored or longer else None


def _find(table: dict[str, T], key: str) -> tuple[T | None, int]:
    """Returns the entry whose name matches the key exactly, or else the entry with the longest matching prefix. A prefix also
    matches the bare name of its key family.
    """
    if key in table:
        return table[key], len(key) + 1
    found = [pattern for pattern in table if pattern.endswith("*") and f"{key}.".startswith(pattern[:-1])]
    longest = max(found, key=len, default="")
    return (table[longest], len(longest) - 1) if longest else (None, 0)


def flink_variable(name: str) -> str:
    """Returns the Flink key that a variable is named after, if any."""
    found = [
        pattern.rstrip("*").rstrip(".") for pattern in _flink_patterns()
        if variable(pattern) == name or pattern.endswith("*") and name.startswith(variable(pattern[:-1]))
    ]
    return max(found, key=len, default="")


def is_family(name: str) -> bool:
    """Reports whether a name is the prefix of other keys."""
    return any(key.startswith(f"{name}.") for key in (*BY_SPELLING, *_flink_patterns()))


def _flink_patterns() -> Iterator[str]:
    yield from _FLINK["ignored"]
    yield from _FLINK["refused"]


def did_you_mean(written: str, candidates: Iterable[str]) -> str:
    """Returns a hint that suggests the candidate the user most likely meant, or an empty string."""
    if len(written) > 100:
        return ""
    lower, best, changes = written.lower(), "", max(2, len(written) // 4) + 1
    endings = []
    for candidate in sorted(candidates):
        folded = candidate.lower()
        if (distance := _distance(lower, folded)) < changes:
            best, changes = candidate, distance
        if folded.endswith("." + lower) or folded.endswith("_" + lower.removeprefix(PREFIX.lower())):
            endings.append(candidate)
    if not best and len(endings) == 1:
        best = endings[0]
    return f"; did you mean {best}?" if best else ""


def _distance(a: str, b: str) -> int:
    """Returns the edit distance: the number of letters to insert, delete, replace or swap with a neighbor."""
    before: list[int] = []
    last = list(range(len(b) + 1))
    for i in range(1, len(a) + 1):
        row = [i]
        for j in range(1, len(b) + 1):
            row.append(min(last[j] + 1, row[j - 1] + 1, last[j - 1] + (a[i - 1] != b[j - 1])))
            if i > 1 and j > 1 and a[i - 1] == b[j - 2] and a[i - 2] == b[j - 1]:
                row[j] = min(row[j], before[j - 2] + 1)
        before, last = last, row
    return last[-1]

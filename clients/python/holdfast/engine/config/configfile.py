"""Reads a YAML configuration file, whose keys may be dotted, nested or both (docs/reference/configuration.md)."""

from __future__ import annotations

from pathlib import Path
from typing import Any, NamedTuple

from .configkeys import BY_SPELLING, Key, did_you_mean, flink, is_family

MAX_BYTES = 1 << 20


class Entry(NamedTuple):
    """One raw configuration value. `place` is the value's line in a file, or the name of the environment variable."""

    key: Key
    spelled: str
    text: str
    place: str


class Ignored(NamedTuple):
    """A Flink key that has no effect in Holdfast."""

    name: str
    advice: str


class File:
    """The content of a configuration file, and its problems."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.entries: list[Entry] = []
        self.problems: list[str] = []
        self.ignored: list[Ignored] = []
        self.empty = False
        self._seen: dict[str, int] = {}
        try:
            data = Path(name).read_bytes()
        except OSError as error:
            self._problem(0, "", error.strerror or str(error))
            return
        if len(data) > MAX_BYTES:
            self._problem(0, "", f"the file is larger than {MAX_BYTES} bytes, which is too large for a configuration")
            return
        self._parse(data)

    def _problem(self, line: int, key: str, message: str) -> None:
        place = f"{self.name}:{line}" if line else self.name
        self.problems.append(": ".join(filter(None, (place, key, message))))

    def _parse(self, data: bytes) -> None:
        root = self._decode(data)
        self.empty = root is None and not self.problems
        if root is not None and root.id != "mapping":
            self._problem(_line(root), "", f"it must have lines of the form `key: value`, and is {_kind(root)}")
        elif root is not None:
            self._mapping(root, "")

    def _decode(self, data: bytes) -> Any:
        """Returns the file's only YAML document, or None if the document is missing, empty or invalid."""
        import yaml  # only programs with a configuration file pay for this import

        try:
            documents = list(yaml.compose_all(data, yaml.SafeLoader))
            aliases = [event for event in yaml.parse(data, yaml.SafeLoader) if isinstance(event, yaml.AliasEvent)]
        except yaml.reader.ReaderError as error:
            self._problem(0, "", f"it is not a text file: {error.reason} at position {error.position}; save it as plain UTF-8")
            return None
        except yaml.YAMLError as error:
            mark = getattr(error, "problem_mark", None)
            why = " ".join(str(getattr(error, "problem", None) or error).split())
            self._problem(mark.line + 1 if mark else 1, "", f"it is not YAML: {why}")
            return None
        if len(documents) > 1:
            self._problem(
                _line(documents[1]), "", "the file has a second YAML document; a configuration must be a single document"
            )
        elif aliases:
            self._problem(_line(aliases[0]), "", "the file has a YAML alias, which a configuration cannot have")
        elif documents and documents[0] is not None and not (documents[0].id == "mapping" and not documents[0].value):
            return None if _is_null(documents[0]) else documents[0]
        return None

    def _mapping(self, node: Any, prefix: str) -> None:
        """Reads the keys of one level of nesting."""
        lines: dict[str, int] = {}
        for key, value in node.value:
            line = _line(key)
            if key.id != "scalar" or _is_null(key) or key.tag.endswith(":merge"):
                self._problem(line, "", f"a key must be text, and this one is {_kind(key)}")
                continue
            name, first = prefix + key.value, lines.setdefault(key.value, line)
            below = value.id == "mapping" and value.value and is_family(name)
            if name not in BY_SPELLING and not below and self._flink(name, line, value):
                continue
            if first != line or not below and name in self._seen:
                self._problem(
                    line, _cut(name), f"the key is set twice; the first occurrence is in line {self._seen.get(name, first)}"
                )
            elif below:
                self._mapping(value, name + ".")
            else:
                self._leaf(name, line, value)

    def _flink(self, name: str, line: int, value: Any) -> bool:
        """Handles a Flink key that Holdfast does not have, with everything nested below it. Flink allows such a key to appear
        twice.
        """
        known = flink(name, value.value if value.id == "scalar" else "")
        if known is None:
            return False
        if known.problem:
            self._problem(line, _cut(name), known.problem)
        else:
            self.ignored.append(Ignored(f"{_cut(name)} (line {line})", known.advice))
        return True

    def _leaf(self, name: str, line: int, value: Any) -> None:
        """Reads the value of a key."""
        self._seen[name], key = line, BY_SPELLING.get(name)
        if key is None and _is_null(value) and is_family(name):
            self._problem(line, name, "it has no keys below it")
        elif key is None:
            self._problem(line, _cut(name), "there is no such key" + did_you_mean(name, BY_SPELLING))
        elif _is_null(value):
            self._problem(line, name, 'it has no value; remove the line, or write "" for an empty text')
        elif value.id != "scalar" or value.tag.endswith(":binary"):
            self._problem(line, name, f"it must be one value ({key.type}), and is {_kind(value)}")
        else:
            self.entries.append(Entry(key, name, value.value, f"{self.name}:{line}"))


def _line(node: Any) -> int:
    return node.start_mark.line + 1 if node is not None else 1


def _is_null(node: Any) -> bool:
    return node.tag.endswith(":null")


def _cut(name: str) -> str:
    """Shortens a name that is too long to be a key."""
    return name if len(name) <= 100 else name[:100] + "..."


def _kind(node: Any) -> str:
    kinds = {"map": "a mapping", "seq": "a list", "null": "nothing", "binary": "binary"}
    return kinds.get(node.tag.rpartition(":")[2], "a single value")

"""Tracks the changes that a record makes, so that they can be undone if the record fails. Only programs that tolerate failed
records use this module.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from operator import attrgetter
from typing import Any

MISSING: Any = object()
FIELDS = attrgetter("value"), attrgetter("change"), attrgetter("generation")  # of an entry


class Undo:
    """The changes of the current record, or of all records in one call of a batch function."""

    def __init__(self, outputs: list[Any], counts: list[int] | None = None) -> None:
        self._counts = [] if counts is None else counts  # of the totals
        self._outputs = outputs  # each with `rows` and `cut`
        self.steps: list[tuple[Callable[..., Any], tuple[Any, ...]]] = []  # the calls that revert the changes, the newest last
        self.mark: Any = None  # how much had been emitted and counted before

    def counter(self) -> Callable[[], Any]:
        """Returns a function that measures how much was emitted and counted so far. It is called before each record."""
        outputs, counts = self._outputs, self._counts
        if len(outputs) == 1:
            (only,) = outputs
            return lambda: ((len(only.rows),), counts[:])
        return lambda: ([len(output.rows) for output in outputs], counts[:])

    def place(self) -> tuple[int, Any]:
        """Begins a unit inside the current unit, and returns the argument for `back_to`."""
        return len(self.steps), self.counter()()

    def begin(self) -> None:
        """Keeps all changes so far, and starts recording new ones."""
        self.steps.clear()
        self.mark = self.counter()()

    def entry(self, table: Any, entry: Any) -> None:
        """Saves an entry of keyed state that a function may change."""
        self.steps.append((entry_back, (table, entry, entry.value, entry.change, entry.generation)))

    def entries_of(self, table: Any, entries: Sequence[Any]) -> None:
        """Saves many entries as columns, which takes a third as long as saving them one by one."""
        self.steps.append((_entries_back, (table, entries, *(list(map(field, entries)) for field in FIELDS))))

    def changing(self, key: Any, *held: dict[Any, Any]) -> None:
        """Saves an item of some dicts that is about to change."""
        self.steps.extend((_item_back, (items, key, items.get(key, MISSING))) for items in held)

    def growing(self, *held: list[Any]) -> None:
        """Saves the lengths of lists that are about to grow."""
        self.steps.extend((_shorten, (elements, len(elements))) for elements in held)

    def field(self, owner: Any, name: str) -> None:
        """Saves a field that is about to change."""
        self.steps.append((setattr, (owner, name, getattr(owner, name))))

    def entries(self) -> list[tuple[Any, Any]]:
        """Returns the tables and entries of keyed state that functions may have changed since `begin`."""
        return [args[:2] for restore, args in self.steps if restore is entry_back]  # type: ignore[misc]

    def back(self) -> None:
        """Undoes everything since `begin`."""
        self.back_to((0, self.mark))

    def back_to(self, place: tuple[int, Any]) -> None:
        """Undoes everything since the given result of `place`."""
        steps, (lengths, counts) = place
        while len(self.steps) > steps:
            restore, args = self.steps.pop()
            restore(*args)
        for output, length in zip(self._outputs, lengths):
            output.cut(length)
        self._counts[: len(counts)] = counts


def entry_back(table: Any, entry: Any, value: Any, change: Any, generation: int) -> None:
    entry.value, entry.change = value, change
    if entry.generation != generation:  # it is among the newest changed entries, which are all undone
        entry.generation = generation
        table.dirty.pop()


def _entries_back(table: Any, entries: Sequence[Any], *columns: list[Any]) -> None:
    for entry, *before in reversed(list(zip(entries, *columns))):
        entry_back(table, entry, *before)


def _item_back(held: dict[Any, Any], key: Any, value: Any) -> None:
    if value is MISSING:
        held.pop(key, None)
    else:
        held[key] = value


def _shorten(held: list[Any], length: int) -> None:
    del held[length:]

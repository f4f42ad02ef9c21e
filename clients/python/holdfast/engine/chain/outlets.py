"""Hands the results of consecutive records to an edge or a sink in one loop, which saves several calls for each record."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from types import GeneratorType
from typing import Any, Protocol

from holdfast.engine.records.origins import Came
from holdfast.engine.transport.sinks import RECORD_BYTES
from holdfast.errors import USER_CODE
from holdfast.functions import is_tagged

Each = Callable[[Any], Any]


class Outlet(Protocol):
    """An edge or a sink, for results that have no label and are never undone."""

    selector: Each | None  # of a result's key

    def room(self) -> int:
        """Returns the bytes left in the current batch, or 0 if results must go one by one now."""

    def encoder(self, kind: type) -> Each:
        """Returns the function that encodes a result of a class, as bytes or as text."""

    def put_all(self, cells: list[Any], keys: list[Any], records: Sequence[int], came: Came) -> None:
        """Emits results whose values fit into the current batch."""


@dataclass
class Encoded:
    """The results of consecutive records."""

    cells: list[Any] = field(default_factory=list)
    keys: list[Any] = field(default_factory=list)
    empty: list[int] = field(default_factory=list)  # the positions of the records without a result
    left_over: Any = None  # the result of one more record, which must be emitted in the usual way

    def count(self) -> int:
        """Returns the number of records that are done."""
        return len(self.cells) + len(self.empty)

    def select(self, column: Sequence[Any]) -> Sequence[Any]:
        """Given an item for each record, returns the items of the records that have a cell."""
        if not self.empty:
            return column[: len(self.cells)]
        empty = set(self.empty)
        return [item for position, item in zip(range(self.count()), column) if position not in empty]

    def fill(self, results: Iterable[Any], outlet: Outlet, inbox: Any) -> None:
        """Encodes each result before the next one is computed, since a function may fill the same object again. Stops after an
        event in the inbox, or at a result that does not fit, fails or is not one value of the main output.
        """
        cells, keys, selector, room = self.cells, self.keys, outlet.selector, outlet.room()
        kind: type | None = None
        encode: Each = bytes
        for result in results:
            if result is None:
                self.empty.append(self.count())
            else:
                if type(result) is not kind or kind is tuple and is_tagged(result):
                    if type(result) is GeneratorType or is_tagged(result):
                        self.left_over = result
                        return
                    kind, encode = type(result), outlet.encoder(type(result))
                try:
                    cell = encode(result)
                    room -= len(cell) + RECORD_BYTES
                    if room >= 0 and selector is not None:
                        keys.append(selector(result))
                except USER_CODE:
                    room = -1  # the error recurs in the usual way, which knows whom to blame
                if room < 0:
                    self.left_over = result
                    return
                cells.append(cell)
            if inbox:
                return

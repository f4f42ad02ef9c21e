"""Sources that the program reads itself, page by page (docs/guides/own-connectors.md)."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterable, Sequence, Set
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast.descriptors import check_call
from holdfast.errors import JobProgramError
from holdfast.timewindows import Duration, milliseconds


@dataclasses.dataclass
class Page:
    """The result of one read. A checkpoint includes both the page's values and the page's cursor, or neither."""

    values: Iterable[Any] = ()
    cursor: str | None = None
    """The position at which the next read continues, at most 2 KiB. Only an empty or last page may leave it unchanged."""
    end: bool = False
    """The split has no more values, and is never read again."""
    wait: Duration = 0
    """The pause before the next read of the split. By default, the source pauses only after an empty page, for one second."""


class CursorSource:
    """Reads an API, a table or a queue with a user function, which may be a coroutine function:

        def read(split, cursor, limit):
            tickets, token = helpdesk.list(cursor, limit)
            return Page(tickets, token, end=not token)

    The cursor is empty at first. Each value counts exactly once if reading from a cursor again returns the values after that
    cursor. `splits` lists the names of up to 1,000 parts, each with its own cursor, or is a function that returns the names. Each
    subtask reads its splits in a separate thread. With `discovery_interval` the source looks for new splits, and never ends."""

    on_nodes = needs_checkpoints = has_state = True
    _collection: list[Any] | None = None

    def __init__(
        self, read: Callable[[str, str, int], Any], splits: Sequence[str] | Callable[[], Any] = ("all",), *,
        discovery_interval: Duration = 0,
    ) -> None:
        check_call("the function of a CursorSource", read, "split", "cursor", "limit")
        names = [] if callable(splits) else split_names(splits)
        self.read, self.splits = read, splits if callable(splits) else lambda: names
        self.discovery_interval = milliseconds("the discovery interval", discovery_interval, 0)

    def spec(self) -> job.SourceSpec:
        return job.SourceSpec(connector="program", discovery_interval_ms=self.discovery_interval)


def split_names(splits: Iterable[str]) -> list[str]:
    names = list(splits)
    if isinstance(splits, str) or not names or not all(isinstance(name, str) for name in names):
        raise JobProgramError(f"the splits of a source must be a list of at least one str, but are {splits!r:.100}")
    return names


def of_collection(collection: Iterable[Any]) -> CursorSource:
    """Returns a source whose cursor is an index into the values."""
    if isinstance(collection, (Set, str, bytes)):
        raise JobProgramError(f"from_collection needs values in a fixed order, such as a list, not a {type(collection).__name__}")
    values = list(collection)

    def read(split: str, cursor: str, limit: int) -> Page:
        start = int(cursor or 0)
        return Page(values[start : start + limit], str(start + limit), end=start + limit >= len(values))

    source = CursorSource(read)
    source._collection = values
    return source

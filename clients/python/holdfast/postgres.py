"""The PostgreSQL sink. The nodes connect to the database, so the program needs no driver."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any

import msgspec

from .changes import Change, Delete
from .connectorsink import Cells, ConnectorSink
from .formats import Properties, properties_of
from .rows import NULL
from .rowvalues import to_row

CHANGE_MARK = b'"change"'
"""The key of a row that was taken out of a change, and so has Debezium's forms (docs/simple-mode.md, S25)."""
FILLER = re.compile(rb'null|false|"?(\[\]|\{\}|[-0.:]*)"?|"1970-01-01.*"')
"""What Debezium puts into the columns of a deleted row that the database has not logged."""


def _has_only_fillers(row: Any, key: Any) -> bool:
    """Reports whether a deleted row has nothing but fillers besides the change's own key."""
    if row is None or not isinstance(key, dict):
        return False
    known = {name.casefold() for name in key}
    fields = msgspec.json.decode(to_row(row), type=dict[str, msgspec.Raw])
    return all(name.casefold() in known or FILLER.fullmatch(bytes(field)) for name, field in fields.items())


class PostgresSink(ConnectorSink):
    """Writes dataclasses or dicts to an existing table, exactly once:

        totals.sink_to(PostgresSink("postgres://billing@db/shop", "totals", password="${env:HOLDFAST_SECRET_PG}"))

    Without `key` it inserts. With the columns of a unique index it upserts, and also takes values of the classes Delete and
    Change. `password` names a secret of the nodes. `time_zone` is the zone of datetimes that have none."""

    def __init__(
        self, url: str, table: str, *, key: str | Sequence[str] | None = None, password: str | None = None,
        time_zone: str | None = None, properties: Properties = None,
    ) -> None:
        options = {"url": url, "key": key or None, "password": password, "time-zone": time_zone}
        super().__init__("postgres", table, properties_of(options, properties))
        self._key = [name.strip() for name in self.properties.get("key", "").split(",") if name]
        self._takes_changes = self.properties.get("changelog") == "true"

    def _cells(self, value: Any) -> Cells:
        if type(value) not in (Change, Delete) or not self._key or self._takes_changes:
            return super()._cells(value)
        if type(value) is Delete:
            return self._deletion(value.key)
        if value.after is None:
            if self._key_in(value.key) is None and _has_only_fillers(value.before, value.key):
                raise ValueError(f"{self._lacks_key()}; use the source table's key, or give that table REPLICA IDENTITY FULL")
            return self._deletion(value.key, value.before)
        old = self._key_in(value.before)
        moved = old is not None and self._key_in(value.after) not in (old, None)
        return [(old, None)] * moved + [(CHANGE_MARK, to_row(value.after))]

    def _deletion(self, *rows: Any) -> Cells:
        for key in filter(None, map(self._key_in, rows)):
            return ((key, None),)
        raise ValueError(self._lacks_key())

    def _lacks_key(self) -> str:
        return f"a delete needs a value for each column of the sink's key: {', '.join(self._key)}"

    def _key_in(self, row: Any) -> bytes | None:
        """Returns the key columns of a row, or None if it lacks one."""
        fields = {} if row is None else msgspec.json.decode(to_row(row), type=dict[str, msgspec.Raw])
        folded = {name.casefold(): field for name, field in fields.items()}
        key = {name: fields.get(name, folded.get(name.casefold(), NULL)) for name in self._key}
        return None if NULL in key.values() else msgspec.json.encode(key)

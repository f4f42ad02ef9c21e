"""The PostgreSQL source and sink. The nodes connect to the database, so the program needs no driver."""

from __future__ import annotations

import copy
from collections.abc import Sequence
from typing import Any

from holdfast.changes import Change, changed_type
from holdfast.engine.rowcodec.columns import row_type_of

from .connectorsink import ConnectorSink
from .connectorsource import ConnectorSource
from .formats import Properties, properties_of


class PostgresSource(ConnectorSource):
    """Reads one or more tables, and then follows their changes. Each value is a Change:

        users = env.from_source(PostgresSource("postgres://billing@db/shop", "users", password="${env:HOLDFAST_SECRET_PG}"), User)

    With `inserts`, the values are plain rows: those of the table, and then each inserted row. An update or a delete then suspends
    the job. With `once`, the source ends when it has read the tables. `event_time` names the column with the time of each row."""

    def __init__(
        self, url: str, tables: str | Sequence[str], *, password: str | None = None, inserts: bool = False, once: bool = False,
        event_time: str | Sequence[str] | None = None, exclude_columns: Sequence[str] | None = None,
        time_zone: str | None = None, properties: Properties = None,
    ) -> None:
        options = {
            "url": url, "password": password, "emit": "inserts" if inserts else None, "event-time": event_time,
            "scan.startup.mode": "snapshot" if once else None, "exclude-columns": exclude_columns or None, "time-zone": time_zone,
        }
        super().__init__("postgres", tables, properties_of(options, properties))

    def emits_changes(self) -> bool:
        return self.properties.get("emit") != "inserts"

    def of_type(self, type_: Any) -> ConnectorSource:
        """Returns the source that reads only the fields of the given class, or of the rows of the given Change."""
        typed, fields = copy.copy(self), row_type_of(changed_type(type_) if self.emits_changes() else type_, (Change,))
        typed.row_type = f"`after` ROW<{fields}>" if fields and self.emits_changes() else fields
        return typed


class PostgresSink(ConnectorSink):
    """Writes dataclasses or dicts to an existing table, exactly once:

        totals.sink_to(PostgresSink("postgres://billing@db/shop", "totals", password="${env:HOLDFAST_SECRET_PG}"))

    Without `key`, the sink inserts rows. If `key` names the columns of a unique index, the sink upserts, and also accepts Delete
    and Change values. `password` refers to a secret stored on the nodes. `time_zone` is the zone assumed for naive datetimes."""

    def __init__(
        self, url: str, table: str, *, key: str | Sequence[str] | None = None, password: str | None = None,
        time_zone: str | None = None, properties: Properties = None,
    ) -> None:
        options = {"url": url, "key": key or None, "password": password, "time-zone": time_zone}
        super().__init__("postgres", table, properties_of(options, properties))

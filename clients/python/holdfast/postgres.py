"""The PostgreSQL sink. The nodes connect to the database, so the program needs no driver."""

from __future__ import annotations

from collections.abc import Sequence

from .connectorsink import ConnectorSink
from .formats import Properties, properties_of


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

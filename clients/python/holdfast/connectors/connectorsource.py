"""The source for any connector that runs on the nodes (docs/internals/simple-mode.md, S23)."""

from __future__ import annotations

import copy
from collections.abc import Iterable
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast.engine.rowcodec.columns import declaration, row_type_of

from .formats import Properties, properties_of


class ConnectorSource:
    """Reads rows through a connector that runs on the nodes. The nodes validate the connector's name and properties when the job
    starts:

        orders = env.from_source(ConnectorSource("filesystem", "s3://lake/orders", {"format": "json"}), Order)

    The connector defines what a path is, such as a URL or a table."""

    on_nodes = needs_checkpoints = has_state = True
    row_type = ""

    def __init__(self, connector: str, paths: str | Iterable[str], properties: Properties = None) -> None:
        self.connector = connector
        self.paths = [paths] if isinstance(paths, str) else list(paths)
        self.properties = properties_of({}, properties)

    def emits_changes(self) -> bool:
        """Reports whether each value is a Change, even if the program names only the class of the rows."""
        return False

    def of_type(self, type_: Any) -> ConnectorSource:
        """Returns the source for a stream whose values are of the given class. The class's fields are the default columns for
        CSV, and determine how the columns of other formats are spelled.
        """
        typed, columns = copy.copy(self), declaration(type_)
        if self.properties.get("columns", columns) == columns:
            typed.row_type = row_type_of(type_)
        if self.properties.get("format") == "csv" and columns:
            typed.properties = {"columns": columns} | self.properties
        return typed

    def spec(self) -> job.SourceSpec:
        return job.SourceSpec(connector=self.connector, topics=self.paths, properties=self.properties)

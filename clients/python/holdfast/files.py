"""Files that the nodes read and write, on their disks or in S3 (docs/files.md)."""

from __future__ import annotations

import copy
import os
from collections.abc import Iterable, Sequence
from typing import Any

from ._proto import job_pb2 as job
from .columns import declaration, row_type_of
from .connectorsink import Cells, ConnectorSink
from .errors import JobProgramError
from .formats import Format, Properties, duration, format_properties, properties_of
from .rowvalues import to_json
from .timewindows import Duration

CONNECTOR = "filesystem"
Path = str | os.PathLike[str]


def _url(path: Path) -> str:
    text = os.fspath(path)
    if not text:
        raise JobProgramError("the path of a file source or sink is empty")
    return text if "://" in text else "file://" + os.path.abspath(text).replace(os.sep, "/")


class FileSource:
    """Reads the rows of a file, of all files below a directory, or of those that match a pattern, each file once:

        orders = env.from_source(FileSource("data/orders/*.csv", Csv(), event_time="at"), Order)

    A path without a scheme is relative to the working directory. It must be below the nodes' connector.allowed-roots. The source
    ends when it finds no more files, unless `watch` says how often to look for new ones. `event_time` names the column with the
    timestamp of each record."""

    on_nodes = needs_checkpoints = has_state = True
    row_type = ""

    def __init__(
        self, paths: Path | Iterable[Path], format: Format, *, watch: Duration | str | None = None,
        event_time: str | None = None, properties: Properties = None,
    ) -> None:
        self.paths = [_url(paths)] if isinstance(paths, (str, os.PathLike)) else list(map(_url, paths))
        options = {"source.monitor-interval": duration("watch", watch), "event-time": event_time}
        self.properties = format_properties(format) | properties_of(options, properties)

    def of_type(self, type_: Any) -> FileSource:
        """Returns the source for a stream of a class. Its fields are the default columns of CSV, and spell those of others."""
        typed, columns = copy.copy(self), declaration(type_)
        if self.properties.get("columns", columns) == columns:
            typed.row_type = row_type_of(type_)
        if self.properties["format"] == "csv" and columns:
            typed.properties = {"columns": columns} | self.properties
        return typed

    def spec(self) -> job.SourceSpec:
        return job.SourceSpec(connector=CONNECTOR, topics=self.paths, properties=self.properties)


class FileSink(ConnectorSink):
    """Writes dataclasses or dicts to files in a directory, exactly once. It can also take dead letters.

    `partition_by` makes subdirectories for columns or functions of time, such as ["country", "hour(at)"]. Rows wait until they
    make `file_size` of files (128 MiB), for `rollover` at most (5 minutes), or until the job ends."""

    def __init__(
        self, directory: Path, format: Format, *, partition_by: str | Sequence[str] | None = None,
        rollover: Duration | str | None = None, file_size: int | str | None = None, properties: Properties = None,
    ) -> None:
        options = {
            "partition-by": partition_by or None, "sink.rolling-policy.rollover-interval": duration("rollover", rollover),
            "sink.rolling-policy.file-size": file_size,
        }
        super().__init__(CONNECTOR, _url(directory), format_properties(format) | properties_of(options, properties))

    def _cells(self, value: Any) -> Cells:
        return ((None, to_json(str(value))),) if self.properties["format"] == "text" else super()._cells(value)

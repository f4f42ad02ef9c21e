"""Files that the nodes read and write, on their disks or in S3 (docs/guides/files.md)."""

from __future__ import annotations

import os
from collections.abc import Iterable, Sequence

from holdfast.errors import JobProgramError
from holdfast.timewindows import Duration

from .connectorsink import ConnectorSink
from .connectorsource import ConnectorSource
from .formats import Format, Properties, duration, format_properties, properties_of

CONNECTOR = "filesystem"
Path = str | os.PathLike[str]


def _url(path: Path) -> str:
    text = os.fspath(path)
    if not text:
        raise JobProgramError("the path of a file source or sink is empty")
    return text if "://" in text else "file://" + os.path.abspath(text).replace(os.sep, "/")


class FileSource(ConnectorSource):
    """Reads rows from one file, from all files below a directory, or from the files that match a pattern. Each row is read once:

        orders = env.from_source(FileSource("data/orders/*.csv", Csv(), event_time="at"), Order)

    A path without a scheme is relative to the working directory. The path must be below the nodes' connector.allowed-roots. The
    source ends when it finds no more files, unless `watch` says how often to look for new files. `event_time` names the column
    with the timestamp of each record. Several columns, such as ["date", "time"] or ["year", "month", "day", "hour"], give a local
    time in the format's `time_zone`."""

    def __init__(
        self, paths: Path | Iterable[Path], format: Format, *, watch: Duration | str | None = None,
        event_time: str | Sequence[str] | None = None, properties: Properties = None,
    ) -> None:
        urls = [_url(paths)] if isinstance(paths, (str, os.PathLike)) else list(map(_url, paths))
        options = {"source.monitor-interval": duration("watch", watch), "event-time": event_time}
        super().__init__(CONNECTOR, urls, format_properties(format) | properties_of(options, properties))


class FileSink(ConnectorSink):
    """Writes dataclasses or dicts to files in a directory, exactly once. It can also take dead letters.

    `partition_by` creates subdirectories for columns or functions of time, such as ["country", "hour(at)"]. Rows are buffered
    until they reach `file_size` (128 MiB), until `rollover` (5 minutes) has passed, or until the job ends."""

    def __init__(
        self, directory: Path, format: Format, *, partition_by: str | Sequence[str] | None = None,
        rollover: Duration | str | None = None, file_size: int | str | None = None, properties: Properties = None,
    ) -> None:
        options = {
            "partition-by": partition_by or None, "sink.rolling-policy.rollover-interval": duration("rollover", rollover),
            "sink.rolling-policy.file-size": file_size,
        }
        super().__init__(CONNECTOR, _url(directory), format_properties(format) | properties_of(options, properties))

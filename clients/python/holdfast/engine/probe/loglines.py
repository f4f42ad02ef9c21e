"""The log lines that a process sends to its nodes (docs/internals/protocol.md, 18.6)."""

from __future__ import annotations

import logging
import threading
from collections import deque

from holdfast._printable import printable
from holdfast._proto import probe_pb2 as probe

from .samples import cut, drained

MAX_LINES, LINE_BYTES = 100, 4 << 10


class PrintableFormatter(logging.Formatter):
    """Escapes whatever could control a terminal, because errors quote records."""

    def format(self, record: logging.LogRecord) -> str:
        return printable(super().format(record))


class LogLines(logging.Handler):
    """Keeps the newest lines until a heartbeat of any slot carries them to a node."""

    def __init__(self) -> None:
        super().__init__(logging.INFO)
        self.setFormatter(logging.Formatter("%(name)s: %(message)s"))
        self._lines: deque[probe.LogLine] = deque(maxlen=MAX_LINES)
        self._taking = threading.Lock()  # separate from the handler's lock, which is held while user code runs
        self._logger = logging.getLogger("holdfast")

    def install(self, of_program: bool) -> None:
        """The program's own lines may have secrets that only its handlers remove, so they are kept only with `of_program`."""
        # Add no handler to a root logger that has none: that would silence Python's default output and a later basicConfig.
        if of_program and logging.root.handlers:
            self._logger = logging.root
        self._logger.addHandler(self)

    def remove(self) -> None:
        self._logger.removeHandler(self)

    def emit(self, record: logging.LogRecord) -> None:
        level = "ERROR" if record.levelno >= logging.ERROR else "WARN" if record.levelno >= logging.WARNING else "INFO"
        try:
            text = cut(self.format(record), LINE_BYTES)
        except Exception:
            return  # the program's own handler reports it
        self._lines.append(probe.LogLine(time_ms=int(record.created * 1000), level=level, text=text))

    def take(self) -> list[probe.LogLine]:
        """Returns the new lines, unless another slot is taking them. If the heartbeats of many slots queued for the lock, each
        would wait for the interpreter's lock while holding this one, and their sessions could time out."""
        if not self._taking.acquire(blocking=False):
            return []
        try:
            return drained(self._lines)
        finally:
            self._taking.release()

"""Shows `holdfast run` that the threads of this process can still run.

A call that holds the global interpreter lock also blocks the heartbeats. To the cluster, such a process looks like a healthy one
that cannot reach it. `holdfast run` replaces only the first kind.
"""

from __future__ import annotations

import contextlib
import os
import threading

EVERY = 0.5  # seconds between pulses


class Pulse(threading.Thread):
    """Updates the time of the file that `holdfast run` has named, if any, and removes the file in the end."""

    # debugpy and PyCharm suspend all threads at a breakpoint, except those with these marks.
    pydev_do_not_trace = True
    is_pydev_daemon_thread = True

    def __init__(self) -> None:
        super().__init__(name="holdfast-pulse", daemon=True)
        self._file, self._closing = os.environ.get("_HOLDFAST_PULSE_FILE", ""), threading.Event()
        if self._file:
            self._beat()
            self.start()

    def close(self) -> None:
        self._closing.set()
        if self.is_alive():
            self.join()

    def run(self) -> None:
        while not self._closing.wait(EVERY):
            self._beat()
        with contextlib.suppress(OSError):
            os.remove(self._file)

    def _beat(self) -> None:
        with contextlib.suppress(OSError):  # a process without the file is never taken to be blocked
            open(self._file, "ab").close()
            os.utime(self._file)

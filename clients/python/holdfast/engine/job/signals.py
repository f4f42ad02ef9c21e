"""SIGINT and SIGTERM while a job runs, in this process and in the processes that its functions fork."""

from __future__ import annotations

import os
import signal
import threading
from typing import Any

from .latch import Latch

STOPPING = (signal.SIGINT, signal.SIGTERM)

_before: dict[Any, Any] = {}  # the program's original handlers, saved while a job's handlers are installed
_forking = threading.local()  # `mask`: the signals that were blocked before this thread began to fork


class Signals:
    """The first signal sets `number` and `stopped`; a second one ends the process. Only the main thread gets signals."""

    def __init__(self, stopped: Latch) -> None:
        self._stopped = stopped
        self.number, self._installed = 0, False

    def install(self) -> None:
        if threading.current_thread() is threading.main_thread():
            _before.update({number: signal.getsignal(number) for number in STOPPING})
            self._installed = True
            for number in STOPPING:
                signal.signal(number, self._handle)

    def remove(self) -> None:
        if self._installed:
            self._installed = False
            _restore()

    def _handle(self, number: int, _: Any) -> None:
        for again in STOPPING:
            signal.signal(again, signal.SIG_DFL)
        self.number = number
        self._stopped.set()


def _restore() -> None:
    while _before:
        number, handler = _before.popitem()
        signal.signal(number, signal.SIG_DFL if handler is None else handler)


def _block() -> None:
    """Blocks signals during a fork. A signal that reached the child before the child had its own handlers would be lost."""
    _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, STOPPING) if _before else None


def _unblock() -> None:
    if _forking.mask is not None:
        signal.pthread_sigmask(signal.SIG_SETMASK, _forking.mask)


def _in_child() -> None:
    """Restores the program's original handlers in a forked child. The child runs no job, so nothing would act on a recorded
    signal.
    """
    _restore()
    _unblock()


if hasattr(os, "register_at_fork"):  # Windows has no fork
    os.register_at_fork(before=_block, after_in_parent=_unblock, after_in_child=_in_child)

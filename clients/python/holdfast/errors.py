"""The errors of this package, with the reasons that nodes give (docs/reference/errors.md)."""

from __future__ import annotations

import asyncio
import sys
import threading
from collections.abc import Callable, Mapping
from typing import Any

import grpc

from ._printable import printable
from ._proto import error_pb2 as errors
from ._proto import status_pb2
from ._proto.operator_pb2 import FAILURE_CLASS_EXTERNAL

EXIT_REFUSED = 78
"""Exit status of a program that can never run, or whose job is refused for good: EX_CONFIG. `holdfast run` does not restart such
a program."""


EXIT_INTERRUPTED = 130
"""Exit status of a program that Ctrl-C stopped, by the convention of shells."""


class HoldfastError(Exception):
    """The base of all errors of this package."""


class JobProgramError(HoldfastError, ValueError):
    """The program can never run: its graph, its settings or the configuration are wrong.

    A program that does not catch this error ends with a traceback and the exit status EXIT_REFUSED."""


class StateError(HoldfastError):
    """State was used where it is not available, or with a value that the state cannot store."""


class TooLargeError(StateError):
    """A key, a value or a record exceeds the cluster's size limit."""


class UnreadableError(HoldfastError, ValueError):
    """The input of a source is not a valid row, or does not match the stream's class."""


class Failure(HoldfastError):
    """Describes why an attempt cannot continue, in the form that is reported to the host: an ErrorReason and a FailureClass."""

    def __init__(
        self, message: str, reason: Any = errors.ERROR_REASON_EXTERNAL, failure_class: Any = FAILURE_CLASS_EXTERNAL,
        **metadata: Any,
    ) -> None:
        super().__init__(message)
        self.reason, self.failure_class = reason, failure_class
        self.metadata = {key: str(value) for key, value in metadata.items()}


USER_CODE = (Exception, SystemExit, asyncio.CancelledError)
"""The exceptions that user code may raise. The last two are not subclasses of Exception. They come from libraries that end a
program or a task.
"""


def blame(error: BaseException, operator: str) -> None:
    """Notes which operator's code raised an error. Only the first note counts, because the operators upstream merely passed a
    value on.
    """
    error.__dict__.setdefault("_holdfast_operator", operator)


def culprit(error: BaseException, operator: str) -> str:
    """Returns the operator that was blamed for an error, or else the given operator. The error keeps its blame note."""
    return error.__dict__.get("_holdfast_operator", operator)


def blamed(error: BaseException, operator: str) -> str:
    """Returns the operator that was blamed for an error, or else the given operator. Also removes the blame from the error,
    because a program may raise the same object twice.
    """
    return error.__dict__.pop("_holdfast_operator", operator)


class ExecutionError(HoldfastError, SystemExit):
    """The base of the errors that `execute` raises after it has submitted the job.

    This error is also a SystemExit: a program that does not catch it ends with the exit status `code`, and with one line in the
    log instead of a traceback. asyncio ends its event loop with a SystemExit, so a coroutine that awaits `execute` in another
    thread has to catch this error."""

    def __init__(self, text: str, code: int = 1) -> None:
        super().__init__(text)
        self.code = code

    def __reduce__(self) -> Any:  # for the parent of a process that has executed the job
        return _again, (type(self), self.args, vars(self) | {"code": self.code})


def _again(kind: type[ExecutionError], args: tuple[Any, ...], fields: Mapping[str, Any]) -> ExecutionError:
    """Recreates an error without calling its constructor, whose parameters may differ."""
    error = kind.__new__(kind, *args)
    for name, value in fields.items():
        setattr(error, name, value)
    return error


class StoppedError(ExecutionError):
    """The program was stopped by SIGINT or SIGTERM. The job still exists, and waits for another process."""


class JobError(ExecutionError):
    """The job ended without finishing. `status` is CANCELED or FAILED."""

    def __init__(self, status: str, reason: str, message: str) -> None:
        super().__init__(f"the job ended: {status}" + (f": {reason}: {printable(message)}" if message else ""))
        self.status, self.reason, self.message = status, reason, message


class StatusError(ExecutionError):
    """A node refuses the job or this client, and trying again would not help.

    `reason` is a name from docs/reference/errors.md, `outcome` is not_applied, unknown or final, and `metadata` has details."""

    def __init__(self, reason: str, message: str, metadata: Mapping[str, str], refused: bool = False) -> None:
        self.reason, self.message, self.metadata = reason, message, dict(metadata)
        self.outcome = self.metadata.get("outcome", "")
        super().__init__(f"{reason}: {message}", EXIT_REFUSED if refused and self.outcome == "final" else 1)


def exit_code(error: BaseException | None) -> int:
    """Returns the exit status for an exception from `execute`: 0 for None, 78 if another start would fail the same way, 130
    after Ctrl-C, and otherwise 1."""
    if isinstance(error, JobProgramError):
        return EXIT_REFUSED
    return 0 if error is None else getattr(error, "code", 1)


def _with_status(show: Callable[..., Any]) -> Callable[..., Any]:
    """An excepthook that exits with the status of a JobProgramError after showing the error's traceback. The error is not a
    SystemExit, because that would hide the traceback with the faulty line of the program."""

    def hook(kind: type[BaseException], error: BaseException, trace: Any) -> None:
        show(kind, error, trace)
        if isinstance(error, JobProgramError) and not (sys.flags.interactive or hasattr(sys, "ps1")):
            raise SystemExit(EXIT_REFUSED)

    return hook


def _without_told(show: Callable[..., Any]) -> Callable[..., Any]:
    """A thread excepthook that ignores the errors of `execute`, which have already been logged."""

    def hook(args: threading.ExceptHookArgs) -> None:
        if not isinstance(args.exc_value, ExecutionError):
            show(args)

    return hook


sys.excepthook, threading.excepthook = _with_status(sys.excepthook), _without_told(threading.excepthook)


def reason_name(reason: int) -> str:
    """Returns the name of a reason as docs/reference/errors.md spells it."""
    known = errors.ErrorReason.DESCRIPTOR.values_by_number.get(reason)
    return known.name.removeprefix("ERROR_REASON_") if known else str(reason)


class Details:
    """The Holdfast error details in a gRPC status. `reason` is empty if the transport produced the status."""

    def __init__(self, error: Any) -> None:
        self.code: grpc.StatusCode = error.code()
        self.message: str = error.details() or ""
        self.reason, self.retry_after = "", 0.0
        self.metadata: dict[str, str] = {}
        for key, value in error.trailing_metadata() or ():
            if key == "grpc-status-details-bin":
                self._read(status_pb2.Status.FromString(value))

    def _read(self, status: status_pb2.Status) -> None:
        for detail in status.details:
            if detail.type_url.endswith("/google.rpc.ErrorInfo"):
                info = status_pb2.ErrorInfo.FromString(detail.value)
                if info.domain == "holdfast":
                    self.reason, self.metadata = info.reason, dict(info.metadata)
            elif detail.type_url.endswith("/google.rpc.RetryInfo"):
                delay = status_pb2.RetryInfo.FromString(detail.value).retry_delay
                self.retry_after = delay.seconds + delay.nanos / 1e9

    def error(self, refused: bool = False) -> StatusError:
        return StatusError(self.reason or self.code.name, self.message, self.metadata, refused)

"""What happens to a record, a window's result, a join's pair or a timer on which user code fails."""

from __future__ import annotations

from typing import Any, NamedTuple

from ._proto import job_pb2 as job
from .errors import JobProgramError, TooLargeError
from .timewindows import Duration, milliseconds

Errors = type[BaseException] | tuple[type[BaseException], ...]


class Retry(NamedTuple):
    """How a failed unit is retried. Times are in ms, and None means the configured value."""

    initial_backoff: int | None = None
    max_backoff: int | None = None
    timeout: int | None = None
    on: Errors = BaseException

    def over(self, defaults: Retry) -> Retry:
        """Returns these settings, with missing ones taken from `defaults`."""
        return Retry(*(default if own is None else own for own, default in zip(self, defaults)))  # type: ignore[arg-type]

    def covers(self, error: BaseException) -> bool:
        """Reports whether an error is retried. An error for an oversized value is not retried, because waiting cannot help."""
        return isinstance(error, self.on) and not isinstance(error, TooLargeError)


DEFAULT_RETRY = Retry(100, 10_000, 300_000)


class RecordErrors(NamedTuple):
    """A policy for records on which a deserializer, a key selector, a function or a serializer fails."""

    action: str
    sink: Any = None  # a KafkaSink, a FileSink, or the name of a topic
    retry: Retry = Retry()

    def passes_over(self) -> bool:
        """Reports whether the job continues without the failed unit."""
        return self.action in ("skip", "dead-letter")

    def proto(self) -> Any:
        """Returns the action of a policy that skips records, for the job's specification."""
        return job.RECORD_ERROR_ACTION_SKIP if self.action == "skip" else job.RECORD_ERROR_ACTION_DEAD_LETTER


def fail() -> RecordErrors:
    """Returns the default policy: a failed record ends the attempt, and the job restarts from its last checkpoint. Setting this
    policy explicitly overrides the configuration."""
    return RecordErrors("fail")


def skip() -> RecordErrors:
    """Returns a policy that undoes a failed record's effects, and then skips and counts the record."""
    return RecordErrors("skip")


def dead_letter(sink: Any) -> RecordErrors:
    """Returns a policy that undoes the effects of a failed record, and writes the original record to a KafkaSink, with headers
    that say where and why the record failed. For a window result, a joined pair or a timer, the dead letter is JSON with the key
    and the content that failed. A FileSink gets a row for each dead letter.

    Passing a topic name instead of a sink writes to that topic on the source's Kafka cluster. Dead letters then have the job's
    guarantee: exactly-once if the job or one of its sinks is, and otherwise at-least-once if it has checkpoints."""
    return RecordErrors("dead-letter", sink)


def retry(
    *, initial_backoff: Duration | None = None, max_backoff: Duration | None = None, timeout: Duration | None = None,
    on: Errors = BaseException,
) -> RecordErrors:
    """Returns a policy that undoes the effects of a failed record and tries the record again. Use this policy for outages of a
    service that a function needs, such as a database:

        rows.map(upsert).on_record_error(retry(on=psycopg.OperationalError))

    The first pause is `initial_backoff` (100 ms), and each further one is twice as long, up to `max_backoff` (10 s). Nothing else
    is processed meanwhile, and checkpoints wait. After `timeout` (5 minutes) the attempt fails and the job restarts: such a
    record is never skipped. Errors that are not instances of the classes in `on` follow the job's policy."""
    classes = error_classes("retry: on=", on)
    given = {"initial_backoff": initial_backoff, "max_backoff": max_backoff, "timeout": timeout}
    times = {name: milliseconds(f"the {name} of retry", time) for name, time in given.items() if time is not None}
    return RecordErrors("retry", None, Retry(on=classes, **times))


def error_classes(option: str, on: Errors) -> tuple[type[BaseException], ...]:
    classes = tuple(on) if isinstance(on, (tuple, list)) else (on,)
    if not all(isinstance(kind, type) and issubclass(kind, BaseException) for kind in classes):
        raise JobProgramError(f"{option} takes a class of exceptions, or a tuple of them, but got {on!r}")
    return classes


def checked(errors: Any) -> RecordErrors:
    """Checks that the argument is a policy, and returns it."""
    if not isinstance(errors, RecordErrors):
        raise JobProgramError(f"on_record_error takes fail(), retry(), skip() or dead_letter(sink), but got {errors!r}")
    return errors

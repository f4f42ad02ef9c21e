"""Records on which user code failed: how they are reported, and how many an attempt tolerates (docs/guides/failed-records.md)."""

from __future__ import annotations

import codecs
import logging
import os
import time
import traceback
from collections import deque
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple, Protocol

import msgspec

from holdfast._proto import error_pb2 as errors
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.transport.sinks import Output, ProducerRecord
from holdfast.errors import Failure, TooLargeError, UnreadableError, blamed, culprit
from holdfast.policies import RecordErrors

from .origins import Place

PACKAGE = os.path.join(Path(__file__).parents[2], "")
EXAMPLES = os.path.join(PACKAGE, "examples", "")
PREFIX = "__holdfast.errors."  # the prefix of a dead letter's header names
SAID = "topic", "partition", "offset", "operator"  # the details of a failure that go into a dead letter's headers
ERROR_BYTES = 8 << 10  # the size limit of error text sent to the host
PIECE_BYTES, ERROR_CHARACTERS, STACK_CHARACTERS = 100, 2000, 8 << 10
LETTER_BYTES = 256 << 10  # the size limit of a dead letter row's key and value
ENVELOPE_BYTES = 32  # the maximum overhead of a message around a report
WINDOW = 60.0  # seconds over which the share of failures is counted
JUDGED_FROM = 100  # the share of failures is checked only once a window has this many
LOG_LINES, LOG_WINDOW = 10, 10.0  # at most this many lines about skipped records, in this many seconds

log = logging.getLogger("holdfast")


class Moved(NamedTuple):
    """Describes a record from another subtask, for use in error messages."""

    origin: str  # the operator that emitted it
    place: Place | None  # the source record that it derives from
    key: Any  # None: it has none
    value: Any
    record: Any = None  # the record itself, if it came straight from a source on the nodes


class Unit(NamedTuple):
    """A window result, join pair or timer on which user code has failed."""

    kind: str  # window, pair, result, value or timer
    origin: str  # the operator that it belongs to
    key: Any
    what: str  # for people
    content: dict[str, Any]  # the content of the dead letter, apart from the key
    timestamp: int
    number: int = 0  # how many of the attempt's units succeeded before this one

    def __str__(self) -> str:
        return self.what if self.key == "" else f"{self.what} for the key {self.key!r:.100}"


class Letters(Protocol):
    """Receives the records that failed."""

    outputs: list[Output]

    def put(self, record: Any, why: Failed) -> None: ...

    def close(self) -> None: ...


class Failed(NamedTuple):
    """The cause of a record's failure, and the operator whose code failed."""

    error: BaseException
    operator: str


def text(error: BaseException) -> str:
    """Formats an error in one line, as Python shows it."""
    if isinstance(error, UnreadableError):
        return str(error)[:ERROR_CHARACTERS]
    return "".join(traceback.format_exception_only(error)).strip()[:ERROR_CHARACTERS]


def _said(error: BaseException) -> str:
    """Returns an error's message, or a fallback if formatting the error fails."""
    try:
        return str(error)
    except Exception:
        return text(error)


def _is_client_code(path: str) -> bool:
    return path.startswith(PACKAGE) and not path.startswith(EXAMPLES)


def stack(error: BaseException) -> str:
    """Returns an error's stack, starting at the program's own code. The earlier frames of this package would not help."""
    own = error.__traceback__
    while own is not None and _is_client_code(own.tb_frame.f_code.co_filename):
        own = own.tb_next
    return "".join(traceback.format_exception(type(error), error, own or error.__traceback__))[:STACK_CHARACTERS]


def shown(value: bytes | None) -> str:
    """Returns the beginning of a value in printable characters."""
    if value is None:
        return "null"
    whole = len(value) <= PIECE_BYTES
    decoder = codecs.getincrementaldecoder("utf-8")(errors="surrogateescape")
    piece = "".join(map(_shown, decoder.decode(value[:PIECE_BYTES], final=whole)))
    return f'"{piece}"' if whole else f'"{piece}..." of {len(value)} bytes'


def _shown(letter: str) -> str:
    if letter in '"\\':
        return "\\" + letter
    if letter.isprintable():
        return letter
    code = ord(letter)
    return f"\\x{code - 0xDC00:02x}" if 0xDC80 <= code <= 0xDCFF else letter.encode("unicode_escape").decode()


def _piece(value: Any) -> str:
    """Returns the beginning of a user value, for an error message."""
    try:
        whole = repr(value)
    except Exception:
        whole = f"<{type(value).__name__}>"
    return whole if len(whole) <= PIECE_BYTES else f"{whole[:PIECE_BYTES]}..."


def _value(value: bytes | None) -> str:
    """Returns the part of a message that shows the value. An unreadable Parquet row has no bytes to show."""
    return f"; value {shown(value)}" if value else ""


def message(record: Any, why: Failed, of: int = 1) -> str:
    """Returns a message with the record's position, the error, and the beginning of the record's value. `of` is the number of
    records that were processed together.
    """
    more = f" (one of {of} records that were taken at a time)" if of > 1 else ""
    if isinstance(record, Unit):
        return f"{record} of {record.origin!r}: operator {why.operator}: {text(why.error)}; {_piece(record.content)}"
    if isinstance(record, Moved) and record.record is not None:
        return f"{record.place}{more}: operator {why.operator}: {text(why.error)}{_value(record.record.value())}"
    if isinstance(record, Moved):
        key = "" if record.key is None else f" with the key {_piece(record.key)}"
        where = f"{record.place or 'a record'} from {record.origin!r}{key}{more}"
        return f"{where}: operator {why.operator}: {text(why.error)}; value {_piece(record.value)}"
    return (
        f"{record.topic()}[{record.partition()}] offset {record.offset()}{more}: operator {why.operator}: {text(why.error)}; "
        f"value {shown(record.value())}"
    )


def metadata(record: Any, why: Failed) -> dict[str, str]:
    """Returns the same information as `message`, as machine-readable key-value pairs."""
    if isinstance(record, Unit):
        return {"from": record.origin, "operator": why.operator, "key": _piece(record.key)}
    if isinstance(record, Moved):
        said = {"from": record.origin, "operator": why.operator} | ({} if record.key is None else {"key": _piece(record.key)})
        return said | (named(record.place) | {"source": record.place.source} if record.place else {})
    return named(Place("", record.topic(), record.partition(), record.offset())) | {"operator": why.operator}


def named(place: Place) -> dict[str, str]:
    return {"topic": place.topic, "partition": str(place.partition), "offset": str(place.offset)}


def dead_letter(record: Any, why: Failed, job: str, **for_replay: str) -> ProducerRecord:
    """Returns the record with headers that say where and why the record failed."""
    kind = type(why.error)
    said = {
        **{name: value for name, value in metadata(record, why).items() if name in SAID}, "job": job,
        "exception": f"{kind.__module__}.{kind.__qualname__}".removeprefix("builtins."),
        "message": _said(why.error)[:ERROR_CHARACTERS], "stacktrace": stack(why.error),
        "unit": record.kind if isinstance(record, Unit) else "record",
    } | ({"from": record.origin} if isinstance(record, (Moved, Unit)) else for_replay)
    moved = isinstance(record, (Moved, Unit))
    headers = [] if moved else [(name, value) for name, value in record.headers() or () if not name.startswith(PREFIX)]
    headers += [(PREFIX + name, value.encode(errors="replace")) for name, value in said.items()]
    if isinstance(record, Unit):
        value = _json({"key": record.key} | record.content)
        key = record.key if isinstance(record.key, (str, bytes)) else _json(record.key).strip(b'"')
        return ProducerRecord(value, _octets(key), headers=headers, timestamp=record.timestamp)
    if moved:
        return ProducerRecord(_octets(record.value), _octets(record.key), headers=headers)
    (has_time, timestamp), key = record.timestamp(), record.key()
    return ProducerRecord(record.value(), key, headers=headers, timestamp=timestamp if has_time else None)


def dead_letter_row(record: Any, why: Failed, job: str) -> dict[str, Any]:
    """Returns a dead letter as a row, for a sink that is not Kafka."""
    if isinstance(record, Moved) and not isinstance(record.value, (str, bytes)):
        record = record._replace(value=_json(record.value))
    letter = dead_letter(record, why, job)
    said = {name.removeprefix(PREFIX): value.decode() for name, value in letter.headers if value and name.startswith(PREFIX)}
    row: dict[str, Any] = {name: int(value) if name in ("partition", "offset") else value for name, value in said.items()}
    for name, cell in ("key", _octets(letter.key)), ("value", _octets(letter.value)):
        if cell is None:
            continue
        whole = len(cell) <= LETTER_BYTES
        try:
            row[name] = codecs.getincrementaldecoder("utf-8")().decode(cell[:LETTER_BYTES], final=whole)
        except UnicodeDecodeError:
            row[f"{name}_base64"] = cell[:LETTER_BYTES]
        if not whole:
            row["truncated"] = True
    return row


def _json(value: Any) -> bytes:
    """Returns a user value as plain JSON. A part that JSON cannot represent is written as Python shows it."""
    try:
        return msgspec.json.encode(value, enc_hook=_fields)
    except Exception:  # such as a dict with tuples as keys
        if type(value) is dict and all(type(name) is str for name in value):
            return b"{%s}" % b",".join(_json(name) + b":" + _json(part) for name, part in value.items())
        return msgspec.json.encode(ascii(value))


def _fields(value: Any) -> Any:
    if hasattr(value, "model_dump"):  # of pydantic
        return value.model_dump(mode="json")
    return value.tolist() if hasattr(value, "tolist") else getattr(value, "__dict__", None) or repr(value)


def _octets(value: Any) -> bytes | None:
    """Encodes a user value for a dead letter: text and bytes as they are, and everything else as Python shows it."""
    if value is None or isinstance(value, bytes):
        return value
    return (value if isinstance(value, str) else repr(value)).encode(errors="replace")


class Bounds(NamedTuple):
    """How many records may fail before the job is suspended: execution.record-errors.tolerable-in-a-row and -share."""

    in_a_row: int = 100
    share: float = 0.01


class Policy(NamedTuple):
    """How an operator's failures are handled, and where its dead letters go."""

    errors: RecordErrors
    letters: Letters | None = None


FAIL = Policy(RecordErrors("fail"))


class Tolerance:
    """Applies the failure policies of an attempt. It receives the skipped units in order, and ends the attempt if there are too
    many."""

    def __init__(
        self, bounds: Bounds, letters: Letters | None, job: str, errors: RecordErrors | None = None,
        own: Mapping[str, Policy] | None = None,
    ) -> None:
        """`errors` and `letters` belong to the job's policy, which skips records by default. `own` maps each operator's uid to
        that operator's own policy.
        """
        self._bounds, self._job, self._own = bounds, job, own or {}
        self._default = Policy(errors or RecordErrors("skip" if letters is None else "dead-letter"), letters)
        policies = [self._default, *self._own.values()]
        self.letters = [policy.letters for policy in policies if policy.letters is not None]
        self.retries = any(policy.errors.action == "retry" for policy in policies)
        self.count = 0  # the number of records and other units that failed
        self.units = 0  # successful units other than records
        self._batch = self._next = 0  # the numbers of the batch's first record, and of the record after the newest failure
        self._row = self._unit_row = self._failed_units = self._units_before = 0
        self._samples: deque[tuple[float, int, int]] = deque()  # a time, with the counts of units and failures until then
        self._log_begins, self._logged = -LOG_WINDOW, 0

    def policy(self, error: BaseException, operator: str) -> Policy:
        """Returns the policy for an error in the code of an operator: the operator's own policy, or else the job's."""
        for policy in self._own.get(operator, self._default), self._default:
            if policy.errors.action != "retry" or policy.errors.retry.covers(error):
                return policy
        return FAIL

    def passes_over(self, error: BaseException, operator: str) -> bool:
        """Reports whether the job skips a unit that has failed in this operator, or in the operator that the error blames.
        """
        return not isinstance(error, Failure) and self.policy(error, culprit(error, operator)).errors.passes_over()

    def give_up(self) -> None:
        """Makes the current error end the attempt. After a unit has exhausted its retries, the units that enclose that unit are
        not retried.
        """
        self._default, self._own = FAIL, {}

    def begin(self, done: int) -> None:
        """Starts a batch, given the number of records that precede the batch."""
        self._batch, now = done, time.monotonic()
        while self._samples and now - self._samples[0][0] > WINDOW:
            self._samples.popleft()
        if not self._samples or now - self._samples[-1][0] >= 1:
            self._samples.append((now, done + self.units + self._failed_units, self.count))

    def too_many(self, failed: dict[int, Failed], index: int) -> bool:
        """Reports whether too many records in a row have failed up to this record. If so, user code is not called for the
        remaining records.
        """
        first = index - self._bounds.in_a_row
        return first in failed and all(i in failed for i in range(first, index))

    def take(self, index: int, record: Any, why: Failed) -> None:
        """Counts a failed record of the batch and passes the record on, unless the failure limit is exceeded."""
        number = self._batch + index
        self._row = self._row + 1 if number == self._next else 1
        self._next, self.count = number + 1, self.count + 1
        self._judge(number + 1, self._row, record, why)
        self._pass_over(record, why)

    def take_unit(self, unit: Unit, why: Failed) -> None:
        """Like `take`, for a window's result, a pair or a timer."""
        self.begin(self._batch)
        self._unit_row = self._unit_row + 1 if unit.number == self._units_before else 1
        self._units_before, self._failed_units, self.count = unit.number, self._failed_units + 1, self.count + 1
        self._judge(self._batch, self._unit_row, unit, why)
        self._pass_over(unit, why)

    def _pass_over(self, record: Any, why: Failed) -> None:
        letters = self.policy(why.error, why.operator).letters
        if letters is not None:
            letters.put(record, why)
        self._log("skipped" if letters is None else "sent to the dead-letter topic", message(record, why))

    def _judge(self, records: int, row: int, record: Any, why: Failed) -> None:
        _, before, failures = self._samples[0]
        records, failures = records + self.units + self._failed_units - before, self.count - failures
        if row > self._bounds.in_a_row:
            what, name = f"{row} records in a row failed", "tolerable-in-a-row"
        elif failures >= JUDGED_FROM and failures > records * self._bounds.share:
            what, name = f"{failures} of the last {records} records failed", "tolerable-share"
        else:
            return
        raise Failure(
            f"{what}, which is more than execution.record-errors.{name} allows; the last failure: {message(record, why)}. If "
            "a service that the records need is down, restore it. To skip these records, raise that limit. Then start the "
            f"program again or run `holdfast resume {self._job}`",
            errors.ERROR_REASON_TOO_MANY_FAILED_RECORDS, pb.FAILURE_CLASS_USER, **metadata(record, why), stack=stack(why.error),
        )

    def _log(self, done: str, what: str) -> None:
        now = time.monotonic()
        if now - self._log_begins >= LOG_WINDOW:
            if self._logged > LOG_LINES:
                log.warning("%d more records failed", self._logged - LOG_LINES)
            self._log_begins, self._logged = now, 0
        self._logged += 1
        if self._logged <= LOG_LINES:
            log.warning("%s: %s", done, what)


def failed(failure_class: Any, reason: Any, message: str, metadata: dict[str, str] | None = None) -> pb.Failed:
    """Builds a Failed message. Text from user code may be of any length, and may be invalid UTF-8."""
    clip = {key: wire_text(value) for key, value in (metadata or {}).items()}
    return pb.Failed(failure_class=failure_class, error=errors.Error(reason=reason, message=wire_text(message), metadata=clip))


def wire_text(text: str) -> str:
    """Returns the start of a text as valid UTF-8, for a message to a node."""
    return text.encode(errors="replace")[:ERROR_BYTES].decode(errors="ignore")


def failure(error: BaseException, record: Any = None, together: int = 1) -> pb.Failed:
    """Converts an error into a failure of the attempt. The failure names the record that caused the error, or the first of the
    records that were processed together.
    """
    if isinstance(error, Failure):
        return failed(error.failure_class, error.reason, str(error), error.metadata)
    large = isinstance(error, TooLargeError)
    reason = errors.ERROR_REASON_VALUE_TOO_LARGE if large else errors.ERROR_REASON_USER_CODE
    if isinstance(error, UnreadableError):  # suspends the job at once, since another attempt would read the same input
        reason = errors.ERROR_REASON_TOO_MANY_FAILED_RECORDS
    why = Failed(error, blamed(error, ""))
    if record is None:
        where = f"operator {why.operator}: " if why.operator else ""
        return failed(pb.FAILURE_CLASS_USER, reason, where + (str(error) if large else text(error)), {"stack": stack(error)})
    more = metadata(record, why) | {"stack": stack(error)}
    remedy = ". Correct the input, or skip such records with on_record_error" if isinstance(error, UnreadableError) else ""
    return failed(pb.FAILURE_CLASS_USER, reason, message(record, why, together) + remedy, more)


def fitted(report: pb.Failed, message_bytes: int) -> pb.Failed:
    """Truncates a report's stack trace if the report would not fit into a message."""
    excess = report.ByteSize() + ENVELOPE_BYTES - message_bytes
    if excess > 0 and "stack" in report.error.metadata:
        report.error.metadata["stack"] = report.error.metadata["stack"].encode()[:-excess].decode(errors="ignore")
    return report

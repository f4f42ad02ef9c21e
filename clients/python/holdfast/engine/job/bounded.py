"""The end of a bounded job: its program waits until the output is written (docs/internals/simple-mode.md, S28)."""

from __future__ import annotations

import logging
import time
from collections import Counter
from collections.abc import Callable
from itertools import count

from holdfast._proto import error_pb2 as errors
from holdfast._proto import job_pb2 as job
from holdfast.engine.transport.session import LOG_EVERY
from holdfast.errors import StatusError, reason_name

STUCK_AFTER = 5.0  # seconds until a sink's problem is raised; it may have just been fixed
KAFKA_PATIENCE = 10.0  # seconds without progress until the program stops waiting for Kafka output
KAFKA = "", "kafka"

log = logging.getLogger("holdfast")


def _needs_a_person(sink: job.SinkDescription) -> bool:
    return sink.problem.outcome == errors.OUTCOME_FINAL or sink.units > 0 and "missing_topic" in sink.problem.metadata


def _warn(found: job.JobDescription) -> None:
    rejected: Counter[str] = Counter()
    for sink in found.sinks:
        rejected[sink.operator_uid] += sink.rejected_rows
    for uid, rows in (+rejected).items():
        log.warning("the target of the sink %r has rejected %d rows", uid, rows)
    for uid in sorted({sink.operator_uid for sink in found.sinks if sink.units}):
        log.warning("the sink %r has not written all of its output yet; the nodes continue (see `holdfast sink list`)", uid)


def await_output(spec: job.JobSpec, describe: Callable[[int], job.JobDescription], sleep: Callable[[float], None]) -> None:
    """Waits until the nodes have written the output of a finished job. Raises an error if a sink has a problem that needs the
    user's attention. `describe` takes the number of the try, and returns an empty description if no node answers."""
    sinks = [operator.sink for operator in spec.operators]
    only_kafka = all(sink.connector in KAFKA for sink in sinks)
    if only_kafka and not any(sink.delivery_guarantee == job.DELIVERY_GUARANTEE_EXACTLY_ONCE for sink in sinks):
        return
    logged = healthy = moved = time.monotonic()
    units = 0
    for tries in count():
        try:
            found = describe(tries)
        except StatusError:
            if only_kafka:
                return
            raise
        now, finished = time.monotonic(), found.summary.status == job.JOB_STATUS_FINISHED
        waiting = [sink for sink in found.sinks if sink.units]
        stuck = next(filter(_needs_a_person, found.sinks), None)
        if units != (units := sum(sink.units for sink in waiting if sink.connector in KAFKA)):
            moved = now
        must_wait = not only_kafka and (not finished or any(sink.connector not in KAFKA for sink in waiting))
        may_wait = found.summary.status and (units or not finished) and (stuck or now - moved < KAFKA_PATIENCE)
        if not must_wait and not may_wait:
            _warn(found)
            return
        if stuck is None:
            healthy = now
        elif now - healthy >= STUCK_AFTER:
            why = f"the sink {stuck.operator_uid!r} cannot write its output, which the job keeps: {stuck.problem.message}"
            raise StatusError(reason_name(stuck.problem.reason), why, {"outcome": "final"}, refused=True)
        if now - logged >= LOG_EVERY:
            logged, problems = now, "".join(f"; {sink.problem.message}" for sink in waiting if sink.problem.message)
            log.info("the job has finished, and waits until its output is written%s", problems)
        sleep(min((tries + 1) / 100, 1))

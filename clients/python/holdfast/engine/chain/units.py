"""Runs the units of a chain, which can fail separately, and retries them if the policy says so.

A unit is a record, a user timer, one result of a window, or one pair of a join, together with all resulting work in the chain.
Units nest. `Task` runs records; this module runs the other units."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from holdfast._proto import error_pb2 as errors
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.records.failures import Failed, Unit, stack, text
from holdfast.errors import USER_CODE, Failure, TooLargeError, blame, blamed, culprit

if TYPE_CHECKING:
    from .operators import Operator

LOG_EVERY = 10.0  # seconds between two log lines about retries

log = logging.getLogger("holdfast")


class Backoff:
    """How long one unit has been failing, and the last pause, in ms."""

    def __init__(self, began: int) -> None:
        self.began, self.pause = began, 0


class Units:
    """The units of one attempt."""

    def __init__(self, task: Any) -> None:
        self._task = task
        self.sleep: Callable[[float], None] = time.sleep  # waits in the middle of a unit
        self._failed: list[tuple[Unit, Failed]] = []  # inside a unit that may still be undone
        self._logged = -LOG_EVERY

    def run(self, operator: Operator, describe: Callable[..., Unit], call: Callable[..., None], *args: Any) -> None:
        """Runs `call(*args)` as a unit for the operator's current key. `describe(*args)` is called if the unit fails permanently.
        """
        task, backoff = self._task, None
        undo, tolerance = task.undo, task.tolerance
        while True:
            if tolerance is not None:
                place = undo.place()
                for table in operator.tables:
                    undo.entry(table, table.current)
            try:
                call(*args)
                break
            except USER_CODE as error:
                blame(error, operator.uid)
                if isinstance(error, Failure):
                    raise
                if tolerance is not None:
                    undo.back_to(place)
                    if backoff := self.wait_to_retry(error, operator.uid, backoff):
                        continue
                self._fail(error, describe(*args))
                return
        if tolerance is not None:
            tolerance.units += 1

    def fail(self, error: BaseException, operator: Operator, unit: Unit) -> None:
        """Ends the attempt because a unit has failed outside of `run`, in a program that tolerates no failures."""
        blame(error, operator.uid)
        if isinstance(error, Failure):
            raise error
        self._fail(error, unit)

    def _fail(self, error: BaseException, unit: Unit) -> None:
        """Skips a unit that was undone, or ends the attempt."""
        task = self._task
        if task.tolerance is not None and task.tolerance.passes_over(error, unit.origin):
            self._failed.append((unit._replace(number=task.tolerance.units), Failed(error, blamed(error, unit.origin))))
            task.undo.steps.append((self._failed.pop, ()))
        elif task.in_hand() is None:
            raise fatal(error, unit)
        else:
            raise error  # the failure names the current record

    def settle(self) -> None:
        """Hands over the units that have failed, once no enclosing unit can be undone any more."""
        if self._failed:
            failed, self._failed[:] = self._failed[:], []
            for unit, why in failed:
                self._task.count_failed(unit, why)
                self._task.tolerance.take_unit(unit, why)

    def wait_to_retry(self, error: BaseException, operator: str, backoff: Backoff | None) -> Backoff | None:
        """Handles a unit that has just failed and was undone. If the policy retries the unit, waits and returns the Backoff to
        pass after the unit's next failure. Otherwise returns None."""
        tolerance = self._task.tolerance
        if tolerance is None or isinstance(error, Failure):
            return None
        operator = culprit(error, operator)
        policy = tolerance.policy(error, operator).errors
        if policy.action != "retry":
            return None
        retry, now = policy.retry, self._task.copy.now()
        backoff = backoff or Backoff(now)
        left = backoff.began + retry.timeout - now
        if left <= 0:
            log.error("operator %s still fails after %.0f s of retries, so the attempt ends", operator, retry.timeout / 1000)
            tolerance.give_up()
            return None
        backoff.pause = min(backoff.pause * 2 or retry.initial_backoff, retry.max_backoff)
        if time.monotonic() - self._logged >= LOG_EVERY:
            self._logged = time.monotonic()
            log.warning("operator %s failed, and is tried again for up to %.0f s: %s", operator, left / 1000, text(error))
        blamed(error, operator)  # takes the note away
        self.sleep(min(backoff.pause, left) / 1000)
        return backoff

    def retried(self, call: Callable[..., Any], operator: str) -> Callable[..., Any]:
        """Wraps a function without side effects so that it is retried after a failure, as long as the policy allows."""

        def with_retries(*args: Any) -> Any:
            backoff = None
            while True:
                try:
                    return call(*args)
                except USER_CODE as error:
                    if not (backoff := self.wait_to_retry(error, operator, backoff)):
                        raise

        return with_retries


def fatal(error: BaseException, unit: Unit) -> Failure:
    """Converts an error that occurred between two records into a failure of the attempt."""
    uid = blamed(error, unit.origin)
    reason = errors.ERROR_REASON_VALUE_TOO_LARGE if isinstance(error, TooLargeError) else errors.ERROR_REASON_USER_CODE
    failure = Failure(f"operator {uid}: {unit}: {text(error)}", reason, pb.FAILURE_CLASS_USER, operator=uid, stack=stack(error))
    failure.__cause__ = error
    return failure

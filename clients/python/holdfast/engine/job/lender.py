"""Lends the logins of exactly-once sinks to the nodes, again and again, for nodes that restart and for tokens that expire."""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable, Iterable

import grpc

from holdfast._proto import job_pb2 as job
from holdfast.engine.transport.nodes import Nodes
from holdfast.errors import Details

LEND = "/holdfast.v1.JobService/LendLogins"
EVERY, AFTER_FAILURE, TIMEOUT, LOG_EVERY = 10.0, 1.0, 10.0, 60.0  # s

log = logging.getLogger("holdfast")


def logins_of(lenders: Iterable[Callable[[], job.Login]]) -> list[job.Login]:
    """Returns the current logins of the sinks that have secrets."""
    return [login for lender in lenders if (login := lender()).secrets]


class Lender:
    """Works in a thread of its own."""

    def __init__(self, nodes: Nodes, submitted: job.SubmitRequest, lenders: list[Callable[[], job.Login]]) -> None:
        self._nodes, self._lenders = nodes, lenders
        self._request = job.LendLoginsRequest(job=submitted.spec.name, logins=submitted.logins)
        self._ended, self._logged = threading.Event(), -LOG_EVERY

    def start(self) -> None:
        if self._request.logins:
            threading.Thread(target=self._run, name="holdfast-logins", daemon=True).start()

    def stop(self) -> None:
        self._ended.set()

    def _run(self) -> None:
        failures = 0
        while True:
            lent = self._lend(self._nodes.known[failures % len(self._nodes.known)])
            failures += not lent
            if self._ended.wait(EVERY if lent else AFTER_FAILURE):
                return
            try:
                self._request = job.LendLoginsRequest(job=self._request.job, logins=logins_of(self._lenders))
            except Exception as error:
                self._warn(repr(error))

    def _lend(self, address: str) -> bool:
        try:
            with self._nodes.connect(address) as channel:
                call = channel.unary_unary(LEND, job.LendLoginsRequest.SerializeToString, job.LendLoginsResponse.FromString)
                call(self._request, timeout=TIMEOUT)
        except grpc.RpcError as error:
            if (details := Details(error)).code not in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED):
                self._warn(details.message)  # the slots' streams report nodes that do not answer
            return False
        except OSError:
            return False
        return True

    def _warn(self, why: str) -> None:
        if time.monotonic() - self._logged > LOG_EVERY:
            self._logged = time.monotonic()
            log.warning("the nodes have not got the current logins of the sinks; trying again: %s", why)

"""The stream on which a node runs the sources of a program (docs/internals/simple-mode.md, S18)."""

from __future__ import annotations

import logging
import queue
import threading
import time
from collections.abc import Callable
from typing import Any

import grpc

from holdfast._proto import simple_pb2 as simple
from holdfast.engine.transport.nodes import Nodes
from holdfast.engine.transport.session import LOG_EVERY, MAX_BACKOFF, MIN_BACKOFF
from holdfast.engine.transport.silence import Silence
from holdfast.errors import EXIT_REFUSED, Details, JobProgramError, StatusError

from .sourcecalls import Calls, Instance

RUN = "/holdfast.simple.v1.SimpleService/Run"
FIRST_HEARTBEAT, STOP_WITHIN = 10.0, 2.0  # seconds that a new stream may be silent, and seconds to wait for End after Stop
LEVELS = {"WARN": logging.WARNING, "ERROR": logging.ERROR}

log = logging.getLogger("holdfast")


class Sources(threading.Thread):
    """Asks a node to run the plan of the program's sources, and moves to the next node when one fails. This continues until
    `stop` is called or the job no longer needs the plan. In the latter case, the slots are notified too. If a node refuses the
    plan, `fatal` says why, and `failed` is called."""

    def __init__(
        self, nodes: Nodes, plan: simple.Plan, makers: dict[int, Callable[[], Instance]], failed: Callable[[], None]
    ) -> None:
        super().__init__(name="holdfast-sources", daemon=True)
        self._nodes, self._plan, self._makers, self._failed = nodes, plan, makers, failed
        self._stopped = threading.Event()
        self._up: queue.SimpleQueue[simple.RunRequest | None] = queue.SimpleQueue()
        self.fatal: StatusError | None = None

    def stop(self) -> None:
        self._stopped.set()
        self._up.put(simple.RunRequest(stop=simple.Stop()))
        self.join(STOP_WITHIN)

    def run(self) -> None:
        try:
            self._run()
        except StatusError as error:
            self.fatal = error
            self._failed()

    def _run(self) -> None:
        # Start at the node of the first slot, so that records need not travel between nodes.
        at, failures, logged = self._nodes.home(self._plan.environment["HOLDFAST_PROCESS_ID"]), 0, -LOG_EVERY
        while not self._stopped.is_set():
            known, began = self._nodes.known, time.monotonic()
            address, at = known[at % len(known)], at + 1
            try:
                if end := self._run_at(address):
                    return _raise_end(end)
                why = "the node has ended the stream"
            except grpc.RpcError as error:
                why = _why(Details(error), address)
            except (OSError, JobProgramError) as error:  # TLS files that are being rotated
                why = str(error)
            if time.monotonic() - logged > LOG_EVERY and not self._stopped.is_set():
                logged = time.monotonic()
                log.warning("no stream for the sources on the nodes at %s, trying again: %s", address, why)
            failures = 1 if time.monotonic() - began > MAX_BACKOFF else failures + 1
            if failures % len(known) == 0:
                self._stopped.wait(min(MIN_BACKOFF * 2 ** min(failures // len(known) - 1, 10), MAX_BACKOFF))

    def _run_at(self, address: str) -> simple.End | None:
        """One stream."""
        up: queue.SimpleQueue[simple.RunRequest | None] = queue.SimpleQueue()
        up.put(simple.RunRequest(plan=self._plan))
        self._up = up
        if self._stopped.is_set():  # Stop has already been queued
            return None
        with self._nodes.connect(address) as channel:
            run: Any = channel.stream_stream(RUN, simple.RunRequest.SerializeToString, simple.RunResponse.FromString)
            call = run(iter(up.get, None))
            silent, calls = _timer(FIRST_HEARTBEAT, call.cancel), Calls(self._makers, up.put)
            silence = Silence(address, call.cancel)
            try:
                for message in call:
                    silence.heard()
                    if message.HasField("end"):
                        return message.end  # type: ignore[no-any-return]
                    if message.HasField("call"):
                        calls.take(message.call)
                    if message.HasField("heartbeat"):
                        silent.cancel()
                        silent = _timer(message.heartbeat.timeout_ms / 1000, call.cancel)
                        silence.limit(message.heartbeat.node_timeout_ms)
                        self._plan.ticket = message.heartbeat.ticket
                        self._nodes.add(list(message.heartbeat.addresses))
                        up.put(simple.RunRequest(heartbeat=simple.Heartbeat()))
                    if message.HasField("log"):
                        log.log(LEVELS.get(message.log.level, logging.INFO), "node %s: %s", address, message.log.text)
            finally:
                silent.cancel()
                silence.close()
                calls.close()
                up.put(None)
                call.cancel()
        return None


def _timer(seconds: float, call: Any) -> threading.Timer:
    timer = threading.Timer(seconds, call)
    timer.name, timer.daemon = "holdfast-silence", True
    timer.start()
    return timer


def _why(details: Details, address: str) -> str:
    """Returns the reason why a stream broke. If the error would also end the next stream, raises the error instead."""
    final = {"outcome": "final"}
    if details.code == grpc.StatusCode.UNIMPLEMENTED:
        raise StatusError("VERSION_NOT_SUPPORTED", f"the node at {address} runs a release that cannot run sources", final, True)
    if details.code in (grpc.StatusCode.UNAUTHENTICATED, grpc.StatusCode.PERMISSION_DENIED):
        raise StatusError(details.reason or details.code.name, details.message, details.metadata | final, True)
    return details.message


def _raise_end(end: simple.End) -> None:
    """Raises the error that an End message carries, unless the job or its generation has ended, or the End is the reply to Stop.
    """
    if end.exit_status and not end.job_status and end.reason not in ("SUPERSEDED", "STOPPED"):
        raise StatusError(end.reason, end.message, {"outcome": "final"} if end.exit_status == EXIT_REFUSED else {}, True)

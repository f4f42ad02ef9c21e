"""The stream on which a program receives the committed output of one of its sinks (rule K17)."""

from __future__ import annotations

import logging
import queue
import threading
import time
from contextlib import closing
from itertools import count
from typing import Any

import grpc

from holdfast._proto import simple_pb2 as simple
from holdfast.asynccalls import Waiter
from holdfast.engine.transport.nodes import Nodes
from holdfast.engine.transport.session import LOG_EVERY
from holdfast.errors import Details, JobProgramError

from .committed import CommittedSink

DELIVER, HEALTH = "/holdfast.simple.v1.DeliveryService/Deliver", "/grpc.health.v1.Health/Check"
PAUSE = 0.25  # s between two streams
CHECK_EVERY, SILENCE = 3.0, 10.0  # seconds between health checks, and seconds until a silent node is abandoned

log = logging.getLogger("holdfast")


class Delivery(threading.Thread):
    """Keeps a stream open, trying each node in turn, until `stop` is called. The sink's function runs in this thread."""

    def __init__(self, nodes: Nodes, job_name: str, sink: CommittedSink, process: str) -> None:
        super().__init__(name="holdfast-delivery", daemon=True)
        self._nodes, self._sink, self._home = nodes, sink, nodes.home(process)
        self._first = simple.DeliverRequest(job=job_name, operator_uid=sink.uid)
        self._stopped = threading.Event()
        self._call: Any = None

    def stop(self) -> None:
        self._stopped.set()
        if self._call is not None:
            self._call.cancel()

    def run(self) -> None:
        logged = -LOG_EVERY
        with closing(Waiter()) as waiter:
            for turn in count(self._home):
                address, why = self._nodes.known[turn % len(self._nodes.known)], "the node has ended the stream"
                try:
                    with self._nodes.connect(address) as channel:
                        self._serve(channel, waiter)
                except grpc.RpcError as error:
                    why = Details(error).message
                except (OSError, JobProgramError) as error:  # TLS files that are being rotated
                    why = str(error)
                if self._stopped.wait(PAUSE):
                    return
                if time.monotonic() - logged > LOG_EVERY:
                    logged = time.monotonic()
                    log.warning("no stream for the output of the sink %s at %s, trying again: %s", self._sink.uid, address, why)

    def _serve(self, channel: grpc.Channel, waiter: Waiter) -> None:
        up: queue.SimpleQueue[simple.DeliverRequest | None] = queue.SimpleQueue()
        up.put(self._first)
        deliver: Any = channel.stream_stream(DELIVER, simple.DeliverRequest.SerializeToString, simple.DeliverResponse.FromString)
        self._call, ended = deliver(iter(up.get, None)), threading.Event()
        threading.Thread(target=_leave_if_silent, args=(channel, self._call, ended), name="holdfast-health", daemon=True).start()
        try:
            for batch in () if self._stopped.is_set() else self._call:
                up.put(self._sink.answer(batch, waiter))
        finally:
            ended.set()
            up.put(None)
            self._call.cancel()


def _leave_if_silent(channel: grpc.Channel, call: Any, ended: threading.Event) -> None:
    """Cancels a stream whose node no longer answers. The stream has no heartbeats of its own."""
    while not ended.wait(CHECK_EVERY):
        try:
            channel.unary_unary(HEALTH)(b"", timeout=SILENCE)
        except grpc.RpcError as error:
            if Details(error).code == grpc.StatusCode.DEADLINE_EXCEEDED:
                call.cancel()
        except (OSError, ValueError):  # the channel has just been closed, or the token's file is being replaced
            continue

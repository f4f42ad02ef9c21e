"""Logs job problems that only the cluster knows about. The program would otherwise wait in silence."""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable

import grpc

from holdfast._proto import job_pb2 as job
from holdfast.engine.transport.nodes import Nodes
from holdfast.errors import reason_name

DESCRIBE = "/holdfast.v1.JobService/Describe"
TIMEOUT = 5.0  # s
SOON, LATER, SOON_LOOKS = 5.0, 30.0, 6  # the early and the later poll interval in seconds, and the number of early polls

log = logging.getLogger("holdfast")


class JobReport:
    """Polls the job's description, but only while this process has no work or the nodes publish the job's output."""

    def __init__(
        self, job_id: str, spec: job.JobSpec, nodes: Nodes, busy: Callable[[], bool], suspended: Callable[[int], None],
        note_ends: Callable[[job.JobDescription], bool],
    ) -> None:
        self._request, self._name, self._nodes, self._busy = job.DescribeRequest(job=job_id), spec.name, nodes, busy
        exactly_once = job.DELIVERY_GUARANTEE_EXACTLY_ONCE
        self._publishes = any(operator.sink.delivery_guarantee == exactly_once for operator in spec.operators)
        self._told: set[str] = set()
        self._suspended = suspended  # takes the reason
        self._note_ends, self._soon = note_ends, False  # a part of the job is about to end, and others wait for it
        self._ended = threading.Event()

    def start(self) -> None:
        threading.Thread(target=self._run, name="holdfast-report", daemon=True).start()

    def stop(self) -> None:
        self._ended.set()

    def _run(self) -> None:
        looks = 0
        while not self._ended.wait(1.0 if self._soon else SOON if looks < SOON_LOOKS else LATER):
            looks += 1
            if self._publishes or not self._busy():
                self._look(self._nodes.known[looks % len(self._nodes.known)])

    def _look(self, address: str) -> None:
        try:
            with self._nodes.connect(address) as channel:
                describe = channel.unary_unary(DESCRIBE, job.DescribeRequest.SerializeToString, job.DescribeResponse.FromString)
                description = describe(self._request, timeout=TIMEOUT).job
                found = set(self._problems(description))
                self._soon = self._note_ends(description)
        except (grpc.RpcError, OSError):
            return  # the slots' streams already report node problems
        for problem in sorted(found - self._told):
            log.warning("%s", problem)
        self._told = found

    def _problems(self, description: job.JobDescription) -> list[str]:
        problems = [f"sink {sink.operator_uid}: {sink.problem.message}" for sink in description.sinks if sink.problem.message]
        if description.summary.checkpoints_held:
            problems.append(description.summary.checkpoints_held)
        for version in description.generations:
            mine = version.job_id == self._request.job and version.status == job.GENERATION_STATUS_CANDIDATE
            if mine and version.reason.message:
                problems.append(f"this version of the job {self._name} waits: {version.reason.message}")
        if description.waits_for:
            problems.append(f"the job {self._name} waits: {description.waits_for}")
        if description.summary.status == job.JOB_STATUS_SUSPENDED:
            self._suspended(description.reason.reason)
            name, why = self._name, f"{reason_name(description.reason.reason)}: {description.reason.message}"
            on = "" if "holdfast resume" in why else f"; `holdfast resume {name}` continues"
            problems.append(f"the job {name} is SUSPENDED: {why}{on}")
        return problems

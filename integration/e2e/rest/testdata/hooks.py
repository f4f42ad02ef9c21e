"""What schemathesis cannot know from the description: which job there is, and where the node may connect to."""

import json
import os
import zlib
from typing import Any

import schemathesis
from schemathesis import Case, CheckContext, HookContext, Response

# Values that exist on the node, by the name of their field.
REAL: dict[str, Any] = json.loads(os.environ["REST_REAL"])
# A job that has ended, so that watching it ends too.
ENDED_JOB = os.environ["REST_ENDED_JOB"]
# A port of the test. It stands for every address that a request could make the node connect to.
DEAD_END = os.environ["REST_DEAD_END"]


def confine(value: Any) -> None:
    """Replaces the addresses of nodes and of brokers in a body."""
    if isinstance(value, list):
        for element in value:
            confine(element)
    if not isinstance(value, dict):
        return
    for name, field in list(value.items()):
        if name in ("peer_address", "peerAddress"):
            value[name] = DEAD_END
        elif name == "sink" and isinstance(field, dict):
            field["properties"] = {"bootstrap.servers": DEAD_END}
        else:
            confine(field)


@schemathesis.hook
def before_call(_: HookContext, case: Case, kwargs: dict[str, Any]) -> None:
    """Aims two requests of three at things that exist: made-up names alone would all be answered with 404."""
    path = case.operation.path
    if zlib.crc32(repr((case.path_parameters, case.query, case.body)).encode()) % 3:
        for fields in (case.path_parameters, case.query, case.body):
            if isinstance(fields, dict):
                fields.update({name: REAL[name] for name in fields if name in REAL})
    if path.endswith("/watch"):
        # Any other name may be one that an earlier answer had. No job has one that begins with a dot.
        job = case.path_parameters.get("job")
        case.path_parameters["job"] = ENDED_JOB if job == REAL["job"] else f".x{job}"
    if path.endswith("/sinks/redirect") and isinstance(case.body, dict):
        case.body["properties"] = {"bootstrap.servers": DEAD_END}
    if path.endswith("/cluster/nodes") and isinstance(case.body, dict):
        case.body.setdefault("peer_address", "")  # few made-up bodies have one
    confine(case.body)


@schemathesis.check
def lines_conformance(_: CheckContext, response: Response, case: Case) -> None:
    """Holds each line of a stream to the schema, and notes which operations have succeeded."""
    if response.status_code == 200:
        with open(os.environ["REST_SUCCEEDED"], "a", encoding="utf-8") as succeeded:
            print(case.operation.definition.raw["operationId"], file=succeeded)
    if response.headers.get("content-type") != ["application/x-ndjson"]:
        return
    for line in response.content.splitlines():
        one = Response(200, {"content-type": ["application/json"]}, line, response.request, response.elapsed, response.verify)
        case.operation.validate_response(one, case=case)

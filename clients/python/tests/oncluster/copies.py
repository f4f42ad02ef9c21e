"""The job of integration/e2e/connectors/copies_test.go: it copies golden rows along some routes, through the types of the language."""

import json
import os
import sys
from typing import Any

from goldenrows import Golden

import holdfast as hf
from holdfast.connectors.formats import Format

KAFKA = {"bootstrap.servers": os.environ["KAFKA"]}


def format_of(place: dict[str, Any]) -> Format:
    return Format(place["format"]["format"], place["format"])


def source(place: dict[str, Any]) -> Any:
    if place["kind"] == "files":
        return hf.FileSource(place["name"], format_of(place))
    end = hf.KafkaOffsetsInitializer.latest()
    return hf.KafkaSource(place["name"], KAFKA | {"auto.offset.reset": "earliest"}, bounded=end, format=format_of(place))


def sink(place: dict[str, Any]) -> Any:
    if place["kind"] == "files":
        return hf.FileSink(place["name"], format_of(place))
    if place["kind"] == "kafka":
        return hf.KafkaSink(place["name"], KAFKA, hf.DeliveryGuarantee.EXACTLY_ONCE, format=format_of(place))
    return hf.PostgresSink(os.environ["DATABASE"], place["name"], password="${env:HOLDFAST_SECRET_PG}")


env = hf.StreamExecutionEnvironment()
if os.environ.get("SKIP"):
    env.on_record_error(hf.skip())
for i, route in enumerate(json.loads(os.environ["COPIES"])):
    rows = env.from_source(source(route["from"]), Golden, uid=f"from-{i}")
    for j, to in enumerate(route["to"]):
        rows.sink_to(sink(to), uid=f"to-{i}-{j}")
try:
    env.execute("copies")
except hf.StatusError as error:
    print(error, file=sys.stderr)
    sys.exit(hf.exit_code(error))

"""Shows what the defaults of the nodes make of files and values: defaults.py INPUT OUTPUT DATABASE TABLE WAIT

It follows the directory INPUT, and writes each row as text, with some constants, to TABLE and below OUTPUT. WAIT is JSON.
Nothing here is to be changed for a new client."""

import json
import os
import sys
from typing import Any

import holdfast as hf

INPUT, OUTPUT, DATABASE, TABLE, WAIT = sys.argv[1:]
PROPERTIES = json.loads(os.environ.get("COMPAT_PROPERTIES", "{}"))  # by uid


def describe(row: dict[str, Any]) -> dict[str, Any]:
    return {"seen": json.dumps(row, sort_keys=True), "document": '{"a": 1}', "wait": json.loads(WAIT), "raw": b"hi", "tag": ""}


env = hf.StreamExecutionEnvironment()
rows = env.from_source(hf.FileSource(INPUT, hf.Csv(), watch="100 ms", properties=PROPERTIES.get("rows")), uid="rows").map(describe, uid="describe")
rows.sink_to(hf.PostgresSink(DATABASE, TABLE, password="${env:HOLDFAST_SECRET_PG}", properties=PROPERTIES.get("table")), uid="table")
rows.sink_to(hf.FileSink(OUTPUT, hf.Json(), partition_by="tag", rollover="100 ms", properties=PROPERTIES.get("files")), uid="files")
env.execute("defaults")

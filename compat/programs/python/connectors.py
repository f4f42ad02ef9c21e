"""Numbers each customer's orders, from files into tables and files: connectors.py DIRECTORY DATABASE

Nothing here is to be changed for a new client."""

import json
import os
import sys
import time
from dataclasses import dataclass
from typing import Any

import holdfast as hf

DIRECTORY, DATABASE = sys.argv[1:]
PROPERTIES = json.loads(os.environ.get("COMPAT_PROPERTIES", "{}"))  # by uid


@dataclass
class Order:
    id: int
    customer: str
    note: str


@hf.stateful(seen=hf.ValueStateDescriptor("seen", int, default=0))
def number(order: Order, seen: Any) -> dict[str, Any]:
    if "COMPAT_SLOW" in os.environ:
        time.sleep(0.002)
    seen.update(seen.value() + 1)
    return {"id": order.id, "customer": order.customer, "n": seen.value()}


def table(name: str, **options: Any) -> hf.PostgresSink:
    return hf.PostgresSink(DATABASE, name, password="${env:HOLDFAST_SECRET_PG}", **options)


env = hf.StreamExecutionEnvironment()
orders = env.from_source(hf.FileSource(f"{DIRECTORY}/orders", hf.Csv(), properties=PROPERTIES.get("orders")), Order, uid="orders")
numbered = orders.key_by(lambda order: order.customer).map(number, uid="number")
numbered.sink_to(table("numbered", properties=PROPERTIES.get("appended")), uid="appended")
numbered.sink_to(table("latest", key=["customer"], properties=PROPERTIES.get("upserted")), uid="upserted")
numbered.sink_to(hf.FileSink(f"{DIRECTORY}/numbered", hf.Csv(), rollover="4 s", properties=PROPERTIES.get("files")), uid="files")
env.execute("connectors")

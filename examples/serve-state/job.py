"""A web backend without a database: it answers from the state of a job. Usage: job.py DIRECTORY HOST:PORT"""
import json
import operator
import re
import sys
from dataclasses import dataclass
from datetime import timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

import holdfast as hf

# The job and the backend share these declarations.
TOTAL = hf.ReducingStateDescriptor("total", int, reduce=operator.add)
ITEMS = hf.MapStateDescriptor("items", int, key_type=str)


@dataclass
class Order:
    customer: int
    item: str
    cents: int


@hf.stateful(total=TOTAL, items=ITEMS)
def count(order: Order, total: hf.ReducingState[int], items: hf.MapState[str, int]) -> None:
    total.add(order.cents)
    items.put(order.item, (items.get(order.item) or 0) + 1)


class Backend(BaseHTTPRequestHandler):
    client = hf.QueryClient()
    totals = client.state("shop", "customers", TOTAL, key_type=int)
    bought = client.state("shop", "customers", ITEMS, key_type=int)

    def do_GET(self) -> None:
        if not (path := re.fullmatch(r"/customers/(\d{1,18})(?:/items/(\w+))?", self.path)):
            return self.send_error(404)
        customer, item = path.groups()
        try:
            entry = (self.bought.entry(item) if item else self.totals).get(int(customer))
        except hf.StatusError as error:
            self.log_error("%s", error)
            return self.send_error(502)
        self.send_response(200 if entry.found else 404)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(entry.value).encode() + b"\n")


if len(sys.argv) != 3:
    sys.exit(__doc__)
host, port = sys.argv[2].split(":")
Thread(target=ThreadingHTTPServer((host, int(port)), Backend).serve_forever, daemon=True).start()

env = hf.StreamExecutionEnvironment()
orders = env.from_source(hf.FileSource(sys.argv[1], hf.Csv(), watch=timedelta(seconds=1)), Order, uid="orders")
orders.key_by(lambda order: order.customer, key_type=int).flat_map(count, uid="customers")
env.execute("shop")

"""Posts each order of orders.csv once, to a service that ignores a request whose Idempotency-Key it has seen.

    ORDERS_URL=https://shop.example/orders holdfast run --local -- python to_http.py
"""
import json
import os
from urllib.request import Request, urlopen

import holdfast as hf


def store(batch: hf.Committed[dict[str, str]]) -> None:
    """Raises an error unless the service has the batch, which then comes again with the same id."""
    headers = {"Content-Type": "application/json", "Idempotency-Key": batch.id}
    request = Request(os.environ["ORDERS_URL"], json.dumps(batch.values).encode(), headers)
    with urlopen(request, timeout=30) as response:
        if response.url != request.full_url:  # urllib follows a redirect without the body
            raise ConnectionError(f"the service has redirected to {response.url}: correct ORDERS_URL")


if __name__ == "__main__":
    env = hf.StreamExecutionEnvironment()
    orders = env.from_source(hf.FileSource("orders.csv", hf.Csv("customer STRING NOT NULL, amount DECIMAL(12,2) NOT NULL")))
    orders.sink_committed(store)
    env.execute("orders-to-http")

"""Asks a slow and unreliable service for the risk of each order's customer."""
import asyncio
import json
from dataclasses import dataclass
from datetime import timedelta
from os import environ
from urllib.request import urlopen

import holdfast as hf


@dataclass
class Order:
    id: str
    customer: int


def fetch_risk(customer: int) -> float:
    with urlopen(f"{environ['SERVICE']}/risk/{customer}", timeout=5) as response:
        return float(json.load(response)["risk"])


@hf.cached(size=10_000, ttl=timedelta(minutes=5))
async def risk_of(customer: int) -> float:
    return await asyncio.to_thread(fetch_risk, customer)  # with an async HTTP client, no thread is needed


async def score(order: Order) -> str:
    return f"{order.id}: risk {await risk_of(order.customer):.2f}"


env = hf.StreamExecutionEnvironment()
orders = env.from_source(hf.FileSource("orders.csv", hf.Csv()), Order, uid="orders")
orders.map_async(score, capacity=50, timeout=timedelta(seconds=30), retries=3).print()
env.execute("call-service")

"""What the programs for Holdfast and its peers share: the arguments, the events, and the two lines of output."""

import os
import sys
from typing import NoReturn, TypedDict

SERVERS, TOPIC, QUERY, BACKEND, DIRECTORY, JOB = sys.argv[1:7]
EVENTS, PARALLELISM = map(int, sys.argv[7:9])
HALF = EVENTS // 2

PERSON, AUCTION, BID = range(3)
JOINS_PERSONS = QUERY in ("table", "as-of")
KINDS = (AUCTION, BID) if QUERY in ("join", "interval", "left-interval") else (PERSON, BID) if JOINS_PERSONS else (BID,)
"""The kinds of events that the query needs."""

DELAY_MS = 4000 + EVENTS // 50
"""How far events may be out of order, in every system. No peer has a watermark that waits for the slowest partition, so the delay
also allows for the partitions drifting apart: by a fifth of the input's event time."""

PASSES = "warm", "measured"
"""The query upsert reads its orders twice, and writes them to these tables."""
DATABASE = os.environ.get("NEXMARK_DATABASE", "")

SKIPPED = 3  # the exit status for a row that a system cannot run


class Address(TypedDict):
    street: str
    city: str
    zip: str


class Seller(TypedDict):
    name: str
    rating: float
    address: Address


class Item(TypedDict):
    sku: str
    title: str
    quantity: int
    price: float


class Details(TypedDict):
    seller: Seller
    tags: list[str]
    items: list[Item]


class Event(TypedDict, total=False):
    """A person, an auction or a bid. A person has no auction and no price, and only large events have details."""

    kind: int
    auction: int
    person: int
    price: int
    time: int
    channel: str
    url: str
    extra: str
    details: Details


read = results = total = 0


def print_start() -> None:
    """Starts the timed part. A program calls this function right before it runs its job."""
    print("START", flush=True)


def wanted(event: Event) -> bool:
    """Counts an event, and reports whether the query needs the event."""
    global read
    read += 1
    return event["kind"] in KINDS


def count_order(_: object) -> bool:
    """Prints HALF at the first order of the second pass. As a filter it lets everything through."""
    global read
    if read == HALF:
        print("HALF", flush=True)
    read += 1
    return True


def tally(number: int) -> bool:
    """Counts a result. As a filter it lets nothing through."""
    global results, total
    results += 1
    total += number
    return False


def print_result() -> None:
    print("RESULT", results, total, flush=True)


def skip(reason: str) -> NoReturn:
    print(f"skipped: {reason}", file=sys.stderr)
    sys.exit(SKIPPED)


def skip_unless_for_peers() -> None:
    """Ends the program of a peer for a row that only Holdfast runs."""
    if QUERY == "left-interval" or BACKEND != "filesystem" or PARALLELISM != 1:
        skip("the peers run at parallelism 1, with their own kind of state, and without the left interval join")


def convert(bid: Event) -> int:
    return bid["price"] * 908 // 1000


def bidder_and_auction(bid: Event) -> str:
    return f"{bid['person']}/{bid['auction']}"


def above_start(auction: Event, bid: Event) -> int:
    return bid["price"] - auction["price"]


def narrow(event: Event) -> Event:
    """Drops the fields that the table joins do not need, for a program that has persons and bids in one stream."""
    return {"kind": event["kind"], "person": event["person"], "price": event.get("price", 0), "time": event["time"]}


def with_bidder(person: Event, bid: Event) -> int:
    return bid["price"] + person["time"] % 1000


def matches(first: Event, bid: Event) -> list[int]:
    """Returns what a join emits for a bid and its auction or person. Quix Streams and Bytewax do all joins with keyed state,
    in which bids wait for that event."""
    if JOINS_PERSONS:
        return [with_bidder(first, bid)]
    return [above_start(first, bid)] if QUERY == "join" or 0 <= bid["time"] - first["time"] <= 2000 else []

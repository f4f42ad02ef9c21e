"""The queries on Pathway, in its streaming mode, with one worker, persistence turned on and a commit every second.

The queries are table expressions, which Pathway evaluates in Rust. Its results are rows that later commits may replace, so
Pathway also counts and adds them. Its stream has no end, so the program exits after the commit that has the last event."""

import os
import sys
from typing import Any

import auctions
import pathway as pw
from auctions import AUCTION, BID, PERSON

TEN_SECONDS, TWO_SECONDS = 10_000, 2_000


class Event(pw.Schema):
    kind: int
    auction: int = pw.column_definition(default_value=0)
    person: int
    price: int = pw.column_definition(default_value=0)
    time: int
    channel: str
    url: str
    extra: str


def counted(bids: Any, key: Any, window: Any, behavior: Any = None) -> Any:
    return bids.windowby(bids.time, window=window, instance=key, behavior=behavior).reduce(number=pw.reducers.count())


def query(events: Any) -> Any:
    """Returns a table with the column `number`."""
    bids, sales, persons = (events.filter(pw.this.kind == kind) for kind in (BID, AUCTION, PERSON))
    if auctions.QUERY == "table":
        bids = bids.select(pw.this.person, pw.this.price, pw.this.time)
        persons = persons.select(pw.this.person, pw.this.time)
    forget = pw.temporal.common_behavior(cutoff=auctions.DELAY_MS)
    above_start, with_bidder = pw.left.price - pw.right.price, pw.left.price + pw.right.time % 1000
    match auctions.QUERY:
        case "map":
            return bids.select(number=pw.this.price * 908 // 1000)
        case "sliding":
            return counted(bids, bids.auction, pw.temporal.sliding(hop=TWO_SECONDS, duration=TEN_SECONDS), forget)
        case "sessions":  # they take no behavior, so their bids stay in state
            return counted(bids, bids.person, pw.temporal.session(max_gap=TEN_SECONDS + 1))
        case "last":
            pair = pw.make_tuple(bids.person, bids.auction)
            return bids.deduplicate(value=bids.time, instance=pair, acceptor=lambda new, old: new >= old).select(number=1)
        case "join":
            return bids.join(sales, bids.auction == sales.auction).select(number=above_start)
        case "interval":
            within = pw.temporal.interval(-TWO_SECONDS, 0)
            pairs = bids.interval_join(sales, bids.time, sales.time, within, bids.auction == sales.auction, behavior=forget)
            return pairs.select(number=above_start)
        case "table":
            return bids.join(persons, bids.person == persons.person).select(number=with_bidder)
        case _:
            pairs = bids.asof_join_left(persons, bids.time, persons.time, bids.person == persons.person)
            found = pairs.select(price=pw.left.price, joined=pw.right.time).filter(pw.this.joined.is_not_none())
            return found.select(number=pw.this.price + pw.unwrap(pw.this.joined) % 1000)


def take_totals(key: Any, row: dict[str, int], time: int, is_addition: bool) -> None:
    if is_addition and row["events"] == auctions.EVENTS:
        auctions.results, auctions.total = row["results"], row["total"]
        auctions.print_result()
        sys.stdin.read()  # the driver closes the input once it has read the processor time
        os._exit(0)


def main() -> None:
    if auctions.QUERY == "top":
        auctions.skip("the query top is not written for Pathway")
    auctions.skip_unless_for_peers()
    kafka = {"bootstrap.servers": auctions.SERVERS, "group.id": auctions.JOB, "auto.offset.reset": "earliest"}
    events = pw.io.kafka.read(kafka, auctions.TOPIC, schema=Event, format="json", autocommit_duration_ms=1000, name="events")
    read = events.reduce(events=pw.reducers.count())
    totals = query(events).reduce(results=pw.reducers.count(), total=pw.reducers.sum(pw.this.number))
    pw.io.subscribe(read.join(totals).select(read.events, totals.results, totals.total), take_totals)
    backend = pw.persistence.Backend.filesystem(auctions.DIRECTORY.removeprefix("file://"))
    auctions.print_start()
    pw.run(monitoring_level=pw.MonitoringLevel.NONE, persistence_config=pw.persistence.Config(backend, snapshot_interval_ms=1000))


if __name__ == "__main__":
    main()

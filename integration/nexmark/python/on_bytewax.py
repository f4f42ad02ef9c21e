"""The queries on Bytewax, with recovery turned on and a snapshot every second. It closes its last windows at the end of the
input."""

import heapq
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import auctions
import bytewax.operators as op
import bytewax.operators.windowing as win
import msgspec
from auctions import BID, Event
from bytewax.connectors.kafka import KafkaSource
from bytewax.connectors.stdio import StdOutSink
from bytewax.dataflow import Dataflow, Stream
from bytewax.recovery import RecoveryConfig, init_db_dir
from bytewax.run import cli_main

EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)
TEN_SECONDS = timedelta(seconds=10)

Joined = tuple[Event | None, list[Event]]
"""An auction or a person, and the bids that wait for it."""


def last_bid(before: Event | None, bid: Event) -> tuple[Event, list[int]]:
    if before is None:
        return bid, [1]
    return bid if bid["time"] >= before["time"] else before, []


def enrich(state: Joined | None, event: Event) -> tuple[Joined, list[int]]:
    """Joins each bid with its auction or person, whichever comes first. Bytewax has no interval join and no join as of a time."""
    first, waiting = state = state or (None, [])
    if event["kind"] != BID:
        return (event, []), [number for bid in waiting for number in auctions.matches(event, bid)]
    if first is not None:
        return state, auctions.matches(first, event)
    waiting.append(event)
    return state, []


def counted(bids: Stream[Event], field: str, windows: win.Windower[Any]) -> Stream[tuple[str, tuple[int, int]]]:
    """Returns the key, the id of the window, and the count."""
    clock: win.EventClock[Event] = win.EventClock(
        lambda bid: datetime.fromtimestamp(bid["time"] / 1000, timezone.utc), timedelta(milliseconds=auctions.DELAY_MS),
        to_system_utc=lambda _: None,  # the events are of the past: by default every key would be woken again and again
    )
    return win.count_window("count", bids, clock, windows, lambda bid: str(bid.get(field))).down


def top(bids: Stream[Event]) -> Stream[int]:
    counts = counted(bids, "auction", win.TumblingWindower(TEN_SECONDS, EPOCH))
    by_window = op.map("by_window", counts, lambda result: (str(result[1][0]), [result[1][1]]))
    highest = op.reduce_final("top", by_window, lambda a, b: heapq.nlargest(3, a + b))
    return op.flat_map("each", highest, lambda result: result[1])


def query(events: Stream[Event]) -> Stream[int]:
    match auctions.QUERY:
        case "map":
            return op.map("convert", events, auctions.convert)
        case "sliding":
            counts = counted(events, "auction", win.SlidingWindower(TEN_SECONDS, timedelta(seconds=2), EPOCH))
            return op.map("number", counts, lambda result: result[1][1])
        case "sessions":
            return op.map("number", counted(events, "person", win.SessionWindower(TEN_SECONDS)), lambda result: result[1][1])
        case "top":
            return top(events)
        case "last":
            pairs = op.key_on("key", events, auctions.bidder_and_auction)
            return op.key_rm("number", op.stateful_flat_map("last", pairs, last_bid))
        case "table" | "as-of":
            keyed = op.map("key", events, lambda event: (str(event["person"]), auctions.narrow(event)))
            return op.key_rm("number", op.stateful_flat_map("join", keyed, enrich))
        case _:
            keyed = op.key_on("key", events, lambda event: str(event["auction"]))
            return op.key_rm("number", op.stateful_flat_map("join", keyed, enrich))


def main() -> None:
    auctions.skip_unless_for_peers()
    flow, decode = Dataflow("nexmark"), msgspec.json.Decoder().decode
    records: Stream[Any] = op.input("events", flow, KafkaSource([auctions.SERVERS], [auctions.TOPIC], tail=False))
    events = op.flat_map_batch("decode", records, lambda batch: [decode(record.value) for record in batch])
    results = query(op.filter("wanted", events, auctions.wanted))
    op.output("print", op.filter("tally", results, auctions.tally), StdOutSink())
    directory = Path(auctions.DIRECTORY.removeprefix("file://"))
    directory.mkdir(parents=True, exist_ok=True)
    init_db_dir(directory, 1)
    auctions.print_start()
    cli_main(flow, workers_per_process=1, epoch_interval=timedelta(seconds=1), recovery_config=RecoveryConfig(directory))
    auctions.print_result()


if __name__ == "__main__":
    main()

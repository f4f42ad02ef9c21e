"""The queries on Holdfast. The first five also run on the client of release 2099ae3b."""

import heapq
import json
import os
from collections.abc import Callable, Iterator
from datetime import timedelta
from typing import Any

import auctions
from auctions import AUCTION, BID, Event

import holdfast as hf

TEN_SECONDS = timedelta(seconds=10)


def topic(name: str = auctions.TOPIC) -> hf.KafkaSource:
    offsets = hf.KafkaOffsetsInitializer
    return hf.KafkaSource(
        name, {"bootstrap.servers": auctions.SERVERS}, starting_offsets=offsets.earliest(), bounded=offsets.latest()
    )


def read(env: hf.StreamExecutionEnvironment, uid: str, name: str = auctions.TOPIC) -> hf.DataStream:
    has_json = hasattr(hf, "JsonDeserializationSchema")
    deserializer = hf.JsonDeserializationSchema() if has_json else lambda record: json.loads(record.value())
    times = hf.WatermarkStrategy.for_bounded_out_of_orderness(timedelta(milliseconds=auctions.DELAY_MS))
    events = env.from_source(topic(name), deserializer, uid=uid)
    return events.assign_timestamps_and_watermarks(times.with_timestamp_assigner(lambda event: event["time"]))


def by(field: str, events: hf.DataStream) -> hf.KeyedStream:
    return events.key_by(lambda event: event[field])


def only(kind: int, events: hf.DataStream) -> hf.DataStream:
    return events.filter(lambda event: event["kind"] == kind)


@hf.stateful(last=hf.ValueStateDescriptor("last", dict))
def last_bid(bid: Event, last: hf.ValueState[Event]) -> Iterator[int]:
    """Keeps the newest bid of each bidder on each auction, and emits 1 for a new pair."""
    before = last.value()
    if before is None:
        yield 1
    if before is None or bid["time"] >= before["time"]:
        last.update(bid)


@hf.stateful(auction=hf.ValueStateDescriptor("auction", dict), waiting=hf.ListStateDescriptor("waiting", dict))
def enrich(event: Event, auction: hf.ValueState[Event], waiting: hf.ListState[Event]) -> Iterator[int]:
    """Joins each bid with its auction, whichever comes first."""
    if event["kind"] == AUCTION:
        for bid in waiting.get():
            yield auctions.above_start(event, bid)
        waiting.clear()
        auction.update(event)
    elif (known := auction.value()) is None:
        waiting.add(event)
    else:
        yield auctions.above_start(known, event)


def sliding(bids: hf.DataStream) -> hf.DataStream:
    return by("auction", bids).window(hf.SlidingEventTimeWindows.of(TEN_SECONDS, timedelta(seconds=2))).count(uid="count")


def sessions(bids: hf.DataStream) -> hf.DataStream:
    return by("person", bids).window(hf.EventTimeSessionWindows.with_gap(TEN_SECONDS)).count(uid="count")


def interval(events: hf.DataStream) -> hf.DataStream:
    pairs = by("auction", only(AUCTION, events)).interval_join(by("auction", only(BID, events)))
    return pairs.between(timedelta(0), timedelta(seconds=2)).process(auctions.above_start, uid="join")


def left_interval(events: hf.DataStream) -> hf.DataStream:
    def price(bid: Event, auction: Event | None) -> int:
        return bid["price"] if auction is None else auctions.above_start(auction, bid)

    pairs = by("auction", only(BID, events)).interval_join(by("auction", only(AUCTION, events)), how="left")
    return pairs.between(timedelta(milliseconds=-100), timedelta(0)).process(price, uid="join")


def table(env: hf.StreamExecutionEnvironment, events: hf.DataStream, as_of: bool) -> hf.DataStream:
    persons = read(env, "persons", f"{auctions.TOPIC}-persons")
    rows = persons.map(lambda person: (person["person"], {"time": person["time"]}))
    bids = by("person", only(BID, events).map(lambda bid: {"person": bid["person"], "price": bid["price"]}))
    return bids.join_table(rows, lambda bid, person: auctions.with_bidder(person, bid), as_of=as_of, uid="join")


class Highest(hf.AggregateFunction):
    """Keeps the three highest numbers."""

    def create_accumulator(self) -> list[int]:
        return []

    def add(self, value: int, accumulator: list[int]) -> list[int]:
        return self.merge(accumulator, [value])

    def get_result(self, accumulator: list[int]) -> list[int]:
        return accumulator

    def merge(self, a: list[int], b: list[int]) -> list[int]:
        return heapq.nlargest(3, a + b)


def top(bids: hf.DataStream) -> hf.DataStream:
    windows = hf.TumblingEventTimeWindows.of(TEN_SECONDS)
    counts = by("auction", bids).window(windows).count(uid="count")
    return counts.window_all(windows).aggregate(Highest(), uid="top").flat_map(lambda highest: highest)


def environment() -> hf.StreamExecutionEnvironment:
    os.environ["HOLDFAST_STATE_BACKEND_TYPE"] = auctions.BACKEND
    os.environ["HOLDFAST_EXECUTION_CHECKPOINTING_DIR"] = auctions.DIRECTORY
    os.environ["HOLDFAST_EXECUTION_CHECKPOINTING_INCREMENTAL"] = "true"
    env = hf.StreamExecutionEnvironment.get_execution_environment()
    env.enable_checkpointing(1000)
    env.set_parallelism(auctions.PARALLELISM)
    return env


def upsert(table_name: str) -> None:
    env = environment()
    orders = env.from_source(topic(), hf.JsonDeserializationSchema(), uid="orders").filter(auctions.count_order)
    orders.sink_to(hf.PostgresSink(f"postgres://postgres@{auctions.DATABASE}/shop", table_name, key="customer"))
    env.execute(f"{auctions.JOB}-{table_name}")


def main() -> None:
    if auctions.QUERY == "upsert":
        for name in auctions.PASSES:
            upsert(name)
        return auctions.print_result()
    env = environment()
    queries: dict[str, Callable[[hf.DataStream], Any]] = {
        "map": lambda bids: bids.map(auctions.convert),
        "sliding": sliding,
        "sessions": sessions,
        "last": lambda bids: bids.key_by(auctions.bidder_and_auction).flat_map(last_bid, uid="last"),
        "join": lambda events: by("auction", events).flat_map(enrich, uid="join"),
        "interval": interval,
        "left-interval": left_interval,
        "table": lambda events: table(env, events, as_of=False),
        "as-of": lambda events: table(env, events, as_of=True),
        "top": top,
    }
    queries[auctions.QUERY](read(env, "events").filter(auctions.wanted)).filter(auctions.tally).print()
    auctions.print_start()
    env.execute(auctions.JOB)
    auctions.print_result()


if __name__ == "__main__":
    main()

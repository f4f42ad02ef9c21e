"""The queries on Quix Streams, with its state in RocksDB and in changelog topics, and a checkpoint every second.

It runs with its default guarantee, at least once, which is cheaper than what Holdfast gives. Its stream has no end, so the
program makes one: behind the last event it sends markers with a later time, which close the last windows of every
partition."""

from typing import Any

import auctions
import msgspec
from auctions import BID, Event
from confluent_kafka.admin import AdminClient
from quixstreams import Application, State
from quixstreams.dataframe import StreamingDataFrame
from quixstreams.dataframe.windows import Count
from quixstreams.models.serializers import JSONDeserializer
from quixstreams.sinks.community.postgresql import PostgreSQLSink

MARKER = -1  # the kind of an event that marks the end
MARKERS = 64  # with different keys, so that each partition gets some
LATER_MS = auctions.DELAY_MS + 60_000  # than the last event

arrived = 0  # markers


def wanted_and_markers(event: Event) -> list[Event]:
    kept = []
    if auctions.wanted(event):
        kept.append(auctions.narrow(event) if auctions.JOINS_PERSONS else event)
    if auctions.read == auctions.EVENTS:
        time = event["time"] + LATER_MS
        kept += [Event(kind=MARKER, auction=-n, person=-n, price=0, time=time) for n in range(1, MARKERS + 1)]
    return kept


def grouped(app: Application, events: StreamingDataFrame, key: Any) -> StreamingDataFrame:
    """Repartitions the events by a key, and stops the application after the last marker."""

    def stop_at_end(event: Event) -> None:
        global arrived
        if event["kind"] == MARKER:
            arrived += 1
            if arrived == MARKERS:
                app.stop()

    keyed = events.apply(wanted_and_markers, expand=True).group_by(key, name="keyed", value_deserializer=deserializer())
    return keyed.set_timestamp(lambda event, *_: event["time"]).update(stop_at_end)


def deserializer() -> JSONDeserializer:
    return JSONDeserializer(loads=msgspec.json.Decoder().decode)


def last_bid(bid: Event, state: State) -> list[int]:
    before = state.get("last")
    if before is None or bid["time"] >= before["time"]:
        state.set("last", bid)
    return [1] if before is None and bid["kind"] != MARKER else []


def enrich(event: Event, state: State) -> list[int]:
    """Joins each bid with its auction or person, whichever comes first. The joins of Quix Streams do not serve here: they miss a
    partner that has an earlier time and arrives later. Its state has no lists, so each waiting bid is a value of its own."""
    if event["kind"] != BID:
        names = [f"bid-{n}" for n in range(state.get("waiting", 0))]
        waiting = [state.get(name) for name in names]
        for name in "waiting", *names:
            state.delete(name)
        state.set("first", event)
        return [number for bid in waiting for number in auctions.matches(event, bid)]
    if (first := state.get("first")) is not None:
        return auctions.matches(first, event)
    count = state.get("waiting", 0)
    state.set(f"bid-{count}", event)
    state.set("waiting", count + 1)
    return []


def counted(windows: Any) -> StreamingDataFrame:
    return windows.agg(count=Count()).final(closing_strategy="partition").apply(lambda window: window["count"])


def converted(app: Application, events: StreamingDataFrame) -> StreamingDataFrame:
    def wanted_until_end(event: Event) -> bool:
        if auctions.read == auctions.EVENTS - 1:
            app.stop()
        return auctions.wanted(event)

    return events.filter(wanted_until_end).apply(auctions.convert)


def query(app: Application, events: StreamingDataFrame) -> StreamingDataFrame:
    def by(field: str) -> StreamingDataFrame:
        return grouped(app, events, lambda event: str(event[field]))

    match auctions.QUERY:
        case "map":
            return converted(app, events)
        case "sliding":
            return counted(by("auction").hopping_window(10_000, 2_000, grace_ms=auctions.DELAY_MS))
        case "sessions":
            return counted(by("person").session_window(10_000, grace_ms=auctions.DELAY_MS))
        case "last":
            return grouped(app, events, auctions.bidder_and_auction).apply(last_bid, stateful=True, expand=True)
        case _:
            return by("person" if auctions.JOINS_PERSONS else "auction").apply(enrich, stateful=True, expand=True)


def delete_own_topics() -> None:
    """Deletes the repartition and changelog topics of this run."""
    admin = AdminClient({"bootstrap.servers": auctions.SERVERS})
    prefixes = f"repartition__{auctions.JOB}--", f"changelog__{auctions.JOB}--"
    if own := [topic for topic in admin.list_topics(timeout=30).topics if topic.startswith(prefixes)]:
        for deleted in admin.delete_topics(own).values():
            deleted.result()


def application(group: str) -> Application:
    return Application(
        broker_address=auctions.SERVERS, consumer_group=group, auto_offset_reset="earliest", commit_interval=1.0,
        state_dir=auctions.DIRECTORY.removeprefix("file://"), loglevel="WARNING",
    )


def upsert(table: str) -> None:
    def count_until_end(order: object) -> None:
        auctions.count_order(order)
        if auctions.read % auctions.HALF == 0:
            app.stop()

    app = application(f"{auctions.JOB}-{table}")
    host, port = auctions.DATABASE.split(":")
    sink = PostgreSQLSink(
        host, int(port), "shop", "postgres", "", table,
        schema_auto_update=False, primary_key_columns="customer", upsert_on_primary_key=True, include_metadata=False,
    )
    app.dataframe(app.topic(auctions.TOPIC, value_deserializer=deserializer())).update(count_until_end).sink(sink)
    app.run()


def main() -> None:
    if auctions.QUERY == "top":
        auctions.skip("Quix Streams allows no second group_by behind the first, which the query top needs")
    auctions.skip_unless_for_peers()
    if auctions.QUERY == "upsert":
        for name in auctions.PASSES:
            upsert(name)
        return auctions.print_result()
    app = application(auctions.JOB)
    query(app, app.dataframe(app.topic(auctions.TOPIC, value_deserializer=deserializer()))).filter(auctions.tally)
    auctions.print_start()
    app.run()
    auctions.print_result()
    delete_own_topics()


if __name__ == "__main__":
    main()

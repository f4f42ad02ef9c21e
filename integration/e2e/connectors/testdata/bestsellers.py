"""The job of bestsellers_test.go. Only odd totals are ranked, so that further sales can shrink a ranking."""
from datetime import timedelta
from os import environ

import holdfast as hf

WINDOWS = hf.TumblingEventTimeWindows.of(500)
MOMENT = timedelta(milliseconds=100)


def row(ranked: hf.Ranked[tuple[str, int]]) -> dict[str, object]:
    product, sold = ranked.value
    return {"start": ranked.window.start, "rank": ranked.rank, "product": product, "sold": sold}


env = hf.StreamExecutionEnvironment()
earliest = hf.KafkaOffsetsInitializer.earliest()
topic = hf.KafkaSource(environ["SALES"], {"bootstrap.servers": environ["KAFKA"]}, starting_offsets=earliest)
watermarks = hf.WatermarkStrategy.for_bounded_out_of_orderness(timedelta(seconds=1)).with_idleness(MOMENT).with_quiet(MOMENT)
sales = env.from_source(topic, hf.JsonDeserializationSchema(), uid="sales").assign_timestamps_and_watermarks(watermarks)
unique = sales.key_by(lambda sale: sale["id"]).distinct(200, uid="unique")
by_product = unique.key_by(lambda sale: sale["product"]).window(WINDOWS)
totals = by_product.sum(lambda sale: sale["quantity"], lambda product, window, sold: (product, sold), uid="totals")
best = totals.filter(lambda total: total[1] % 2 == 1).window_all(WINDOWS).top(3, hf.descending(1), hf.ascending(0), uid="best")
table = hf.PostgresSink(environ["DATABASE"], environ["TABLE"], key=["start", "rank"], password="${env:HOLDFAST_SECRET_PG}")
best.map(row).sink_to(table, uid="table")
env.execute("bestsellers")

"""held.py SERVERS - windows and joins that hold their values, as the function held in state_test.go has them."""

import sys
from datetime import timedelta

import holdfast

MINUTE = timedelta(minutes=1)

env = holdfast.StreamExecutionEnvironment.get_execution_environment()
env.enable_checkpointing(1000)


def seconds(topic: str) -> holdfast.DataStream:
    source = holdfast.KafkaSource(topic, {"bootstrap.servers": sys.argv[1], "auto.offset.reset": "earliest"})
    times = holdfast.WatermarkStrategy.for_bounded_out_of_orderness(60 * MINUTE)
    times = times.with_timestamp_assigner(lambda n, _: 1_700_000_040_000 + 1000 * n)
    return env.from_source(source, lambda record: int(record.value()), uid=topic).assign_timestamps_and_watermarks(times)


left, right = seconds("words").key_by(lambda _: 7), seconds("payments").key_by(lambda _: 7)
left.window(holdfast.EventTimeSessionWindows.with_gap(MINUTE)).aggregate(holdfast.Average(float), uid="sessions").print()
left.window(holdfast.SlidingEventTimeWindows.of(2 * MINUTE, MINUTE)).aggregate(holdfast.Sum(int), uid="sliding").print()
left.count_window(10).aggregate(holdfast.Count(), uid="counted").print()
left.interval_join(right).between(timedelta(0), MINUTE).process(lambda a, b: a + b, uid="interval").print()
left.join_table(seconds("other").map(lambda n: (7, n)), lambda a, b: a + b, as_of=True, uid="as-of").print()
env.execute("python")

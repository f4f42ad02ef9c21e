"""The programs of integration/eventtime/operator in Python, with the same flags and results."""

import os
import re
import sys
from datetime import timedelta
from typing import NamedTuple

import holdfast as hf

WINDOW_SIZE, SLIDING_SIZE, SESSION_GAP, PAYMENT_DUE, JOIN_BEFORE, JOIN_AFTER = 5000, 15_000, 1501, 10_000, 1000, 2000
LATE = hf.OutputTag("late")
GUARANTEES = {"at-least-once": hf.DeliveryGuarantee.AT_LEAST_ONCE, "exactly-once": hf.DeliveryGuarantee.EXACTLY_ONCE}
SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600}


class Event(NamedTuple):
    """An order, or a payment if it has an id."""

    customer: str
    order: str
    id: str


def event(record):
    order, _, id = record.value().decode().partition(" ")
    return Event(record.key().decode(), order, id)


class Watch(hf.KeyedProcessFunction):
    """Tells which orders are not paid in time. Payments may come before their orders."""

    def open(self, runtime_context):
        self.due = runtime_context.get_state(hf.ValueStateDescriptor("due", int))
        self.paid = runtime_context.get_state(hf.ValueStateDescriptor("paid", int))

    def process_element(self, value, ctx):
        due, paid, now, timers = self.due.value(), self.paid.value(), ctx.timestamp(), ctx.timer_service()
        if not value.id:
            due = now + PAYMENT_DUE
            if paid is None or paid > due:
                self.due.update(due)
                timers.register_event_time_timer(due)
            return
        if due is not None and now <= due:
            self.due.clear()
            timers.delete_event_time_timer(due)
        self.paid.update(now if paid is None else min(now, paid))
        timers.register_event_time_timer(now + 2 * PAYMENT_DUE, "forget")

    def on_timer(self, timestamp, ctx):
        if ctx.timer_name() == "forget":
            self.paid.clear()
        else:
            self.due.clear()
            yield f"unpaid {ctx.get_current_key()} {timestamp}"


def shown(shape):
    return lambda key, window, count: f"{shape} {key} {window.start} {window.end} {count}"


def results(shape, orders, payments):
    """The streams with the results of a shape."""
    if shape == "unpaid":
        return [orders().union(payments()).key_by(lambda e: e.order).process(Watch(), uid="unpaid")]
    if shape == "joined":
        joined = orders().key_by(lambda e: e.customer).interval_join(payments().key_by(lambda e: e.customer))
        return [joined.between(-JOIN_BEFORE, JOIN_AFTER).process(lambda o, p: f"joined {o.order} {p.id}", uid="joined")]
    windows = {
        "counts": hf.TumblingEventTimeWindows.of(WINDOW_SIZE),
        "totals": hf.TumblingEventTimeWindows.of(WINDOW_SIZE),
        "sliding": hf.SlidingEventTimeWindows.of(SLIDING_SIZE, WINDOW_SIZE),
        "sessions": hf.EventTimeSessionWindows.with_gap(SESSION_GAP),
    }[shape]
    windowed = orders().key_by(lambda e: e.customer).window(windows).side_output_late_data(LATE)
    if shape == "totals":
        counts = windowed.count(uid="counts")
        totals = counts.key_by(lambda count: "all").window(windows).sum(None, shown(shape), uid="totals")
        return [totals, counts.get_side_output(LATE).map(late, uid="late")]
    counts = windowed.count(shown(shape), uid="counts")
    return [counts, counts.get_side_output(LATE).map(late, uid="late")]


def late(order):
    return f"late {order.order}"


def duration(text):
    return timedelta(seconds=sum(float(n) * SECONDS[unit] for n, unit in re.findall(r"([\d.]+)(ms|s|m|h)", text)))


def main(arguments):
    flags = dict(argument.lstrip("-").split("=", 1) for argument in arguments)
    env = hf.StreamExecutionEnvironment.get_execution_environment()
    env.set_parallelism(int(flags["parallelism"]))
    env.enable_checkpointing(duration(flags["checkpoint-interval"]) // timedelta(milliseconds=1))
    env.set_state_backend(flags["state-backend"])
    if flags["checkpoint-directory"]:
        env.set_checkpoint_storage(flags["checkpoint-directory"])
    kafka = {"bootstrap.servers": flags["bootstrap-servers"]}
    times = hf.WatermarkStrategy.for_bounded_out_of_orderness(timedelta(seconds=2))
    if idle := duration(flags["idle"]):
        times = times.with_idleness(idle)
    if quiet := duration(flags["quiet"]):
        times = times.with_quiet(quiet)

    def read(uid, topic):
        source = hf.KafkaSource(topic, kafka | {"group.id": flags["group-id"], "auto.offset.reset": "earliest"})
        return lambda: env.from_source(source, event, uid=uid).returns(Event).assign_timestamps_and_watermarks(times)

    first, *more = results(flags["shape"], read("orders", flags["topic"]), read("payments", flags["payments"]))
    output = hf.KafkaSink(flags["output-topic"], kafka, GUARANTEES[flags["delivery-guarantee"]])
    first.union(*more).sink_to(output, str, uid="output")
    env.execute(flags["job-name"])


if __name__ == "__main__":
    os.environ.setdefault("PYTHONUNBUFFERED", "1")
    main(sys.argv[1:])

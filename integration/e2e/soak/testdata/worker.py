"""The program of worker_test.go in Python, without the table."""

import gc
import os
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import holdfast as hf

WINDOW_SIZE, TIMER_DELAY = 5000, 3000


class Counter(hf.KeyedProcessFunction):
    """Numbers the events of each key, and sets a timer for each."""

    def open(self, runtime_context):
        self.count = runtime_context.get_state(hf.ValueStateDescriptor("count", int))

    def process_element(self, key, ctx):
        count = (self.count.value() or 0) + 1
        self.count.update(count)
        ctx.timer_service().register_event_time_timer(ctx.timestamp() + TIMER_DELAY)
        yield f"count {key} {count}"

    def on_timer(self, timestamp, ctx):
        yield f"timer {ctx.get_current_key()} {timestamp}"


class Probe(BaseHTTPRequestHandler):
    """Answers with the number of memory blocks that are left after a collection."""

    def do_GET(self):
        sys._clear_type_cache()  # it takes hours to fill its 4,096 entries with the names of attributes
        gc.collect()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"blocks {sys.getallocatedblocks()}".encode())

    def log_message(self, *_):
        pass


def main():
    if address := os.environ.get("SOAK_PROBE"):
        host, port = address.split(":")
        threading.Thread(target=HTTPServer((host, int(port)), Probe).serve_forever, daemon=True).start()
    env = hf.StreamExecutionEnvironment.get_execution_environment()
    env.enable_exactly_once()
    env.enable_strict_time()
    brokers = {"bootstrap.servers": os.environ["SOAK_KAFKA"]}
    keys = env.from_source(hf.KafkaSource(os.environ["SOAK_INPUT"], brokers), lambda record: record.key().decode(), uid="events")
    keyed = keys.returns(str).assign_timestamps_and_watermarks(hf.WatermarkStrategy.for_monotonous_timestamps()).key_by(lambda key: key)
    counted = keyed.process(Counter(), uid="counter")
    windows = keyed.window(hf.TumblingEventTimeWindows.of(WINDOW_SIZE))
    shown = windows.count(lambda key, window, count: f"window {key} {window.start} {count}", uid="windows")
    counted.union(shown).sink_to(hf.KafkaSink(os.environ["SOAK_OUTPUT"], brokers), str, uid="lines")
    env.execute(os.environ["SOAK_JOB"])


if __name__ == "__main__":
    main()

"""Counts the words of a Kafka topic, and resumes where it left off after any process dies.

    python -m holdfast.examples.counter BOOTSTRAP_SERVERS [TOPIC]
"""

import sys

from holdfast import KafkaSource, StreamExecutionEnvironment, ValueStateDescriptor, stateful


@stateful(count=ValueStateDescriptor("count", int, default=0))
def counter(word, count):
    count.update(count.value() + 1)
    yield f"({word},{count.value()})"


def main(servers, topic="input-topic"):
    env = StreamExecutionEnvironment.get_execution_environment()
    source = KafkaSource(topic, {"bootstrap.servers": servers, "group.id": "counter"})
    env.from_source(source).key_by(str).flat_map(counter).print()
    env.execute("python-counter")


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    main(*sys.argv[1:])

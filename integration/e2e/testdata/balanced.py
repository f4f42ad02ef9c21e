"""balanced.py SERVERS TOPIC OUT CALLS - numbers the records of each word, and appends each result to the file CALLS at once.
TestBalance_Python runs it."""

import sys

from holdfast import (
    DeliveryGuarantee,
    KafkaSink,
    KafkaSource,
    StreamExecutionEnvironment,
    ValueStateDescriptor,
    stateful,
)

servers, topic, out, calls = sys.argv[1:]


@stateful(count=ValueStateDescriptor("count", int, default=0))
def number(word, count):
    count.update(count.value() + 1)
    with open(calls, "a") as file:
        file.write(f"{word} {count.value()}\n")
    return f"{word} {count.value()}"


env = StreamExecutionEnvironment.get_execution_environment()
env.set_parallelism(6)
env.enable_checkpointing(500)
words = env.from_source(KafkaSource(topic, {"bootstrap.servers": servers, "auto.offset.reset": "earliest"}))
words.key_by(str).map(number).sink_to(KafkaSink(out, {"bootstrap.servers": servers}, DeliveryGuarantee.EXACTLY_ONCE))
env.execute("balanced")

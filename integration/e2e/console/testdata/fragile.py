"""fragile.py SERVERS - copies a topic, and fails on the record "broken"."""

import sys
from typing import Any

import holdfast

kafka = {"bootstrap.servers": sys.argv[1], "auto.offset.reset": "earliest"}


def check(word: str) -> str:
    if word == "broken":
        raise ValueError("the word is broken")
    return word


def read(record: Any) -> str:
    return str(record.value().decode())


env = holdfast.StreamExecutionEnvironment.get_execution_environment()
env.enable_checkpointing(1000)
env.set_restart_strategy(holdfast.RestartStrategies.fixed_delay_restart(1000, 2000))
words = env.from_source(holdfast.KafkaSource("other", kafka), read, uid="other")
words.key_by(lambda word: word).map(check, uid="check").sink_to(holdfast.KafkaSink("echoes", kafka), uid="echoes")
env.execute("python")

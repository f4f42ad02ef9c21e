"""The job of relay_test.go. It copies a topic and prints the values, and sets nothing on its source or its sink."""

from os import environ

import holdfast as hf

env = hf.StreamExecutionEnvironment()
kafka = {"bootstrap.servers": environ["KAFKA"]}
if password := environ.get("RELAY_PASSWORD"):
    kafka |= {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN"}
    kafka |= {"sasl.username": "relay", "sasl.password": password}
values = env.from_source(hf.KafkaSource(environ["RELAY_FROM"], kafka, on_nodes="ON_NODES" in environ), uid="in")
values.sink_to(hf.KafkaSink(environ["RELAY_TO"], kafka), uid="out")
values.print()
if environ.get("ONCE"):
    env.enable_exactly_once()
env.execute("relay")

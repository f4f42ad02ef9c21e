"""serializers.py URL TYPE MESSAGE...: reads messages, given in hex, with Confluent's deserializer of the topic t.

For each it prints three lines: the value, the value serialized again with a prefix, and the same as HEADER:PAYLOAD.
"""

import base64
import sys
from typing import Any

import rowstest
from confluent_kafka.schema_registry import SchemaRegistryClient, avro, header_schema_id_serializer, json_schema, protobuf
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pool, json_format, message_factory

url, kind, *messages = sys.argv[1:]
client = SchemaRegistryClient({"url": url})
schema = client.get_latest_version("t-value").schema
configurations: list[dict[str, Any]] = [{}, {"schema.id.serializer": header_schema_id_serializer}]
read: Any
writers: list[Any]
if kind == "AVRO":
    read, writers = avro.AvroDeserializer(client), [avro.AvroSerializer(client, schema, conf=c) for c in configurations]
elif kind == "JSON":
    read = json_schema.JSONDeserializer(schema, schema_registry_client=client)
    writers = [json_schema.JSONSerializer(schema, client, conf=c) for c in configurations]
else:
    pool = descriptor_pool.Default()
    pool.AddSerializedFile(base64.b64decode(schema.schema_str))
    order = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Shop.Order"))
    read = protobuf.ProtobufDeserializer(order, {}, client)
    writers = [protobuf.ProtobufSerializer(order, client, c) for c in configurations]

for message in messages:
    headers: dict[str, Any] = {}
    context = SerializationContext("t", MessageField.VALUE, headers)
    value = read(bytes.fromhex(message), context)
    rowstest.show([json_format.MessageToDict(value) if kind == "PROTOBUF" else value])
    for write in writers:
        payload = write(value, context)
        print(headers.get("__value_schema_id", b"").hex() + ":" + payload.hex())

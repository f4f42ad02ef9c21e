"""container.py FILE: prints the schema of an Avro file, then each record in hex and as fastavro reads it."""

import datetime
import io
import json
import sys
import uuid
from typing import BinaryIO

import fastavro
import pyarrow as pa
import rowstest


def nanoseconds(n: int) -> str:
    text = str(rowstest.row_form(datetime.datetime(1970, 1, 1) + datetime.timedelta(microseconds=n // 1000)))
    assert n % 1000 == 0
    return text


def snappy(file: BinaryIO) -> io.BytesIO:
    packed = fastavro.schemaless_reader(file, "bytes")[:-4]  # without the checksum
    digits = next(i for i, byte in enumerate(packed) if byte < 128) + 1
    return io.BytesIO(pa.decompress(packed, sum((byte & 127) << 7 * i for i, byte in enumerate(packed[:digits])), "snappy"))


def zstandard(file: BinaryIO) -> io.BytesIO:
    return io.BytesIO(pa.input_stream(pa.py_buffer(fastavro.schemaless_reader(file, "bytes")), "zstd").read())


# fastavro needs further packages for these codecs, and lacks the logical types of Avro 1.12.
fastavro.read.BLOCK_READERS.update(snappy=snappy, zstandard=zstandard)
fastavro.read.LOGICAL_READERS["fixed-uuid"] = lambda b, *_: uuid.UUID(bytes=b)
fastavro.read.LOGICAL_READERS["long-local-timestamp-nanos"] = lambda n, *_: nanoseconds(n)
fastavro.read.LOGICAL_READERS["long-timestamp-nanos"] = lambda n, *_: nanoseconds(n) + "Z"
fastavro.read.LOGICAL_READERS["fixed-duration"] = lambda b, *_: b  # rows have no such type

with open(sys.argv[1], "rb") as file:
    blocks = fastavro.block_reader(file)
    print(json.dumps(json.loads(blocks.metadata["avro.schema"])))
    for block in blocks:
        start = 0
        for record in block:
            print(":" + block.bytes_.getvalue()[start : (start := block.bytes_.tell())].hex())
            rowstest.show([record])

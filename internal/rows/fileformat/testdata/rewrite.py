"""rewrite.py FILE: writes a Parquet file again in the ways that pyarrow and DuckDB have, and prints the new paths."""

import sys
from typing import Any

import duckdb
import pyarrow.parquet as pq

path = sys.argv[1]
table = pq.read_table(path)


def encoded(**by_type: str) -> dict[str, Any]:
    columns = {c.path: by_type.get(c.physical_type, "PLAIN") for c in pq.ParquetFile(path).schema}
    return {"use_dictionary": False, "store_decimal_as_integer": True, "column_encoding": columns, "compression": "none"}


PACKED, SPLIT, PREFIXED = "DELTA_BINARY_PACKED", "BYTE_STREAM_SPLIT", "DELTA_BYTE_ARRAY"
ways: list[dict[str, Any]] = [
    *({"compression": codec} for codec in ("none", "snappy", "gzip", "brotli", "lz4")),
    {"compression": "zstd", "data_page_version": "2.0", "data_page_size": 1, "write_batch_size": 7, "row_group_size": 101},
    encoded(INT32=PACKED, INT64=PACKED, BYTE_ARRAY=PREFIXED, FIXED_LEN_BYTE_ARRAY=PREFIXED, BOOLEAN="RLE"),
    encoded(INT32=SPLIT, FLOAT=SPLIT, DOUBLE=SPLIT, BYTE_ARRAY="DELTA_LENGTH_BYTE_ARRAY"),
]
for i, way in enumerate(ways):
    pq.write_table(table, f"{path}.{i}", store_schema=False, **way)
    print(f"{path}.{i}")
for version in ("v1", "v2"):
    duckdb.execute(f"copy (from read_parquet(?)) to '{path}.{version}' (format parquet, parquet_version {version})", [path])
    print(f"{path}.{version}")

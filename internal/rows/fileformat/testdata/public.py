"""public.py FILE: prints the rows of a Parquet file as pyarrow reads them, with INT96 as an instant."""

import datetime
import sys
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq
import rowstest

CYCLE = 146097 * 86400 * 10**6  # the calendar repeats after 400 years


def timestamp(micros: int, instant: bool) -> str:
    """Also prints the years that datetime does not have."""
    cycles, rest = divmod(micros, CYCLE)
    when = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC if instant else None) + datetime.timedelta(microseconds=rest)
    year = when.year + 400 * cycles
    return (f"{year:04}" if 0 <= year <= 9999 else f"{year:+05}") + str(rowstest.row_form(when))[4:]


def convert(value: Any, int96: bool) -> Any:
    if value.is_valid and pa.types.is_timestamp(value.type):
        return timestamp(value.cast(pa.timestamp("us")).value, int96 or bool(value.type.tz))
    if value.is_valid and pa.types.is_struct(value.type):
        return {name: convert(inner, int96) for name, inner in value.items()}
    return value.as_py(maps_as_pydicts="strict")


file = pq.ParquetFile(sys.argv[1], coerce_int96_timestamp_unit="us")
has_int96 = any(column.physical_type == "INT96" for column in file.schema)
rowstest.show(convert(row, has_int96) for batch in file.iter_batches() for row in batch.to_struct_array())

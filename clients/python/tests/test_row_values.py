"""The values that programs hold, in the notation of rows."""

import collections
import ipaddress
import json
import pathlib
from dataclasses import dataclass
from decimal import Decimal
from enum import Enum
from uuid import UUID

import numpy as np
import pandas as pd
import pyarrow as pa
import pydantic
import pytest

import holdfast as hf
from holdfast.engine.rowcodec.rows import reader_of
from holdfast.engine.rowcodec.rowvalues import to_json, to_row

HI = r'"\u0061Gk="'


class Name(str):
    pass


class Magic(Enum):
    HI = b"hi"
    ONE = 1


@dataclass(slots=True)
class Slotted:
    name: str


class Blob(pydantic.BaseModel):
    data: bytes | None


class Upload(pydantic.BaseModel):
    parts: list[Blob] = pydantic.Field(alias="Parts")
    price: Decimal


@pytest.mark.parametrize("value, want", [
    (b"hi", HI), (b"", '""'), ("aGk=", '"aGk="'), (bytearray(b"hi"), HI), (memoryview(b"hi"), HI), (Magic.HI, HI), (Magic.ONE, "1"),
    ([{"a": (b"hi", None)}], f'[{{"a":[{HI},null]}}]'), (Slotted(b"hi"), f'{{"name":{HI}}}'), (Blob(data=b"hi"), f'{{"data":{HI}}}'),
    (Name("a"), '"a"'), (Decimal("-1.50"), '"-1.50"'), (UUID(int=1), '"00000000-0000-0000-0000-000000000001"'), (2**70, str(2**70)),
    (collections.deque([1]), "[1]"), (collections.ChainMap({"a": 1}), '{"a":1}'), (pathlib.PurePosixPath("a/b"), '"a/b"'),
    (ipaddress.ip_network("10.0.0.0/8"), '"10.0.0.0/8"'), (pydantic.AnyUrl("https://example.com/"), '"https://example.com/"'),
    (np.uint64(2**64 - 1), str(2**64 - 1)), (np.float32("nan"), '"NaN"'), (np.True_, "true"), (np.bytes_(b"hi"), HI),
    (np.array([[1.5, -np.inf]]), '[[1.5,"-Infinity"]]'), (np.ma.masked_array([1, 2], [0, 1]), "[1,null]"), ({np.int8(1): 2}, '{"1":2}'),
    (np.array([(1, 2.5)], [("a", "i4"), ("b", "f8")]), '[{"a":1,"b":2.5}]'), (np.datetime64("2026-03-29"), '"2026-03-29"'),
    (np.array(["2026-03-29T01:30:00.000000001", "NaT"], "datetime64[ns]"), '["2026-03-29T01:30:00.000000001",null]'),
    (np.timedelta64(-5, "ns"), '"-PT0.000000005S"'), (np.timedelta64(2, "M"), '"P2M"'), (np.timedelta64(5, "s"), '"PT5S"'),
    (pd.Timestamp("2026-03-29T01:30:00.000000001+02:00"), '"2026-03-29T01:30:00.000000001+02:00"'), (pd.NaT, "null"), (pd.NA, "null"),
    (pd.Timedelta(-90_000_000_001), '"-PT90.000000001S"'), (pd.Series([1, None], dtype="Int64"), "[1,null]"),
    (pa.scalar(None, pa.int8()), "null"), (pa.scalar(b"hi"), HI), (pa.scalar({"a": [Decimal("1.50")]}), '{"a":["1.50"]}'),
    (pa.scalar([("a", 1)], pa.map_(pa.string(), pa.int8())), '{"a":1}'), (pa.chunked_array([[1], [None]]), "[1,null]"),
    (pa.scalar(1, pa.timestamp("ns", "UTC")), '"1970-01-01T00:00:00.000000001+00:00"'),
], ids=lambda part: part if type(part) is str else type(part).__name__)
def test_form_of_a_value(value, want):
    assert to_row({"v": value, "left out": hf.ABSENT}).decode() == f'{{"v":{want}}}'
    assert to_row(Slotted(value)).decode() == f'{{"name":{want}}}'


@pytest.mark.parametrize("value", [1j, np.complex128(1), np.timedelta64(1, "10ns"), pydantic.SecretStr("a"), object()], ids=type)
def test_value_without_a_form_is_refused(value):
    with pytest.raises(TypeError, match="a row cannot contain"):
        to_row({"v": value})


def test_rows_of_a_data_frame():
    frame = pd.DataFrame({"n": [1], "at": [pd.NaT], "name": ["a"]})
    for row in frame.iloc[0], next(frame.itertuples(index=False)), frame.to_dict("records")[0]:
        assert to_row(row) == b'{"n":1,"at":null,"name":"a"}'


def test_bytes_of_a_raw_key_have_no_mark():
    assert to_json({"id": b"hi"}, marks=False) == b'{"id":"aGk="}'


def test_model_gets_the_content_of_bytes():
    row = {"Parts": [{"data": "/w=="}, {"data": None}], "price": "1.50"}
    (upload,) = reader_of(Upload).read_all([json.dumps(row).encode()])
    assert [part.data for part in upload.parts] == [b"\xff", None]
    assert json.loads(to_row(upload)) == row


@dataclass
class Reading:
    value: int | str | None
    earlier: list[float | str]
    tagged: dict[str, int] | str = ""


def test_avro_union_is_read_as_a_union():
    row = b'{"value": {"string": "7"}, "earlier": [{"double": 1.5}, {"string": "a"}], "tagged": {"long": 1}}'
    assert list(reader_of(Reading).read_all([row])) == [Reading("7", [1.5, "a"], {"long": 1})]
    with pytest.raises(ValueError, match="value"):
        reader_of(Reading).read_all([b'{"value": {"boolean": true}, "earlier": []}'])

"""The rules of reading that all readers share: clients/conformance/reading.json."""

import json
import pathlib
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, NamedTuple

import msgspec
import pydantic
import pytest

import holdfast as hf
from holdfast.engine.rowcodec import rowshape
from holdfast.engine.rowcodec.rows import reader_of
from holdfast.engine.rowcodec.rowvalues import to_json
from holdfast.schemas import NO_VALUE

TABLE = json.loads((pathlib.Path(__file__).parents[2] / "conformance/reading.json").read_text(encoding="utf-8"))


@dataclass
class Place:
    zip_code: int | None = None


@dataclass
class Sale:
    id: int
    amount_cents: int | None
    ratio: float | None
    price: Decimal | None
    paid: bool | None
    note: str | None
    ship_to: Place | None
    stops: list[Place] | None


@dataclass
class SaleWithDefaults:
    id: int
    amount_cents: int | None = None
    ratio: float | None = None
    price: Decimal | None = None
    paid: bool | None = None
    note: str | None = None
    ship_to: Place | None = None
    stops: list[Place] | None = None


class Record(NamedTuple):
    data: bytes | None

    def value(self) -> bytes | None:
        return self.data


def with_schema(type_: Any, data: bytes | None) -> Any:
    return hf.JsonDeserializationSchema(type_).deserialize_all([Record(data)])[0]


def with_format(type_: Any, data: bytes | None) -> Any:
    if data == b"":
        raise ValueError("the nodes refuse an empty message")
    quoted = data and data.replace(b":-Infinity", b':"-Infinity"')  # as the nodes pass it on
    return reader_of(type_).read_all([quoted or b""])[0]


def paths(value: Any, path: str = "") -> list[str]:
    if isinstance(value, (dict, list)):
        members = value.items() if isinstance(value, dict) else enumerate(value)
        return [one for name, member in members for one in paths(member, f"{path}.{name}")]
    return [] if value is None else [f"{path[1:]}={value if isinstance(value, str) else json.dumps(value)}"]


@pytest.mark.parametrize("read", [with_schema, with_format])
@pytest.mark.parametrize("type_", [Sale, SaleWithDefaults])
@pytest.mark.parametrize("case", TABLE["cases"], ids=lambda case: case["name"])
def test_readers_follow_the_table(case: dict[str, Any], type_: type, read: Any, caplog: pytest.LogCaptureFixture) -> None:
    rowshape._warn_once.cache_clear()
    try:
        value = read(type_, None if case["json"] is None else case["json"].encode())
        got = ["left", "out"] if value is NO_VALUE else paths(json.loads(to_json(value)))
    except ValueError:
        got = ["fails"]
    assert sorted(got) == sorted(case.get("except", {}).get("python", case["gives"]).split())
    assert all(repr(name) in caplog.text for name in case.get("near", ()))


@pytest.mark.parametrize("read", [with_schema, with_format])
@pytest.mark.parametrize("case", TABLE["untyped"], ids=lambda case: case["id"])
def test_long_integers_are_exact_without_a_type(case: dict[str, str], read: Any) -> None:
    assert str(read(Any, case["json"].encode())["id"]) == case["id"]


@pytest.mark.parametrize("type_", [Sale, SaleWithDefaults])
@pytest.mark.parametrize("series", TABLE["series"], ids=lambda series: series["name"])
def test_readers_tell_fields_apart(series: dict[str, Any], type_: type) -> None:
    reader = reader_of(type_)
    for read in hf.JsonDeserializationSchema(type_).deserialize, lambda row: reader.read_all([row])[0]:
        for record, gives in zip(series["json"], series["gives"]):
            try:
                got = paths(json.loads(to_json(read(record.encode()))))
            except ValueError:
                got = ["fails"]
            assert sorted(got) == sorted(gives.split())


def test_fields_without_a_default_are_told_apart_after_the_first_rows() -> None:
    @dataclass
    class Trade:
        t: int | None

    reader = reader_of(Trade)
    reader.read_all([b'{"t":1}'] * 5000)
    assert list(reader.read_all([b'{"t":1,"T":2}', b'{"T":3}'])) == [Trade(1), Trade(None)]


def test_every_kind_of_class_matches_names() -> None:
    class Tuple(NamedTuple):
        amount_cents: int = 0

    class Struct(msgspec.Struct, rename="kebab"):
        amount_cents: int = 0

    class Model(pydantic.BaseModel):
        amount_cents: int = 0

    class Aliased(pydantic.BaseModel):
        amount_cents: int = pydantic.Field(0, validation_alias="AmountCents")

    for type_ in Tuple, Struct, Model, Aliased:
        assert with_format(type_, b'{"amountCents":3}').amount_cents == 3
    for type_ in Struct, Model, Aliased:
        assert with_schema(type_, b'{"amountCents":3}').amount_cents == 3


def test_the_rows_of_a_change_match_names() -> None:
    change = with_format(hf.Change[Sale], b'{"op":"u","key":{"ID":1},"before":{"ID":1},"after":{"ID":1,"amountCents":"n/a"}}')
    assert (change.key, change.before.id, change.after.amount_cents, change.after.note) == ({"id": 1}, 1, None, hf.ABSENT)


def test_a_missing_field_is_reported_with_the_names_that_there_are(caplog: pytest.LogCaptureFixture) -> None:
    @dataclass
    class Order:
        customer: str
        remark: str = ""

    with pytest.raises(ValueError, match="missing required field `customer`; did you mean `costumer`"):
        with_schema(Order, b'{"costumer":"Zoe"}')
    caplog.clear()
    reader_of(Order).read_all([b'{"customer":"Zoe","note":"x"}'] * 1000)
    assert len(caplog.messages) == 1
    assert "no field 'remark' for Order, but they have ['note']" in caplog.text


def test_the_prefix_of_a_registry_is_named() -> None:
    with pytest.raises(ValueError, match="magic byte of a Schema Registry"):
        with_schema(Sale, b"\0\0\0\0\x01\x02\xff\xff")


def test_the_first_tombstone_is_reported(caplog: pytest.LogCaptureFixture) -> None:
    class Tombstone:
        def value(self) -> None:
            return None

    schema = hf.JsonDeserializationSchema()
    assert schema.deserialize_all([Tombstone()]) == schema.deserialize_all([Tombstone()]) == [NO_VALUE]
    assert caplog.text.count("leaves out tombstones") == 1

"""The JSON schemas give what the json module gives, and say why where they cannot."""

import dataclasses
import json
import random
import struct
from datetime import datetime, timezone
from decimal import Decimal
from typing import TypedDict

import msgspec
import pydantic
import pytest
from test_failures import tolerant
from test_task import Record

import holdfast as hf

ODD = [
    "NaN", "Infinity", "-Infinity", "1e400", "-1e400", "1e-400", "-0", "-0.0", "1E5", "0e99999999999999999999", "5e-324",
    "9223372036854775808", "-9223372036854775809", "18446744073709551616", "1" * 30 + "e-10", "-" + "1" * 4300, "1" * 4301,
    r'"\ud800"', r'"\udc00\ud800"', r'"\ud800\u0041"', r'"\ud83d\ude00"', r'"\u0000"', r'"\/"', '"\ud800"', '"\x7f"', "true", "null",
]


def some_json(rng, depth=3):
    """A text with what parsers disagree about: large numbers, long fractions, surrogates, and keys that come twice."""
    kind = rng.randrange(7 if depth else 5)
    if kind == 0:
        return rng.choice(ODD)
    if kind == 1:
        return str(rng.getrandbits(rng.choice((8, 63, 64, 65, 200))) * rng.choice((1, -1)))
    if kind == 2:
        return json.dumps(struct.unpack("d", rng.randbytes(8))[0])
    if kind == 3:
        return f"{rng.getrandbits(70)}.{rng.getrandbits(70)}e{rng.randrange(-350, 310)}"
    if kind == 4:
        text = "".join(chr(rng.randrange(rng.choice((0x80, 0x800, 0xD800, 0x110000)))) for _ in range(rng.randrange(5)))
        return json.dumps(text, ensure_ascii=rng.random() < 0.5)
    parts = [some_json(rng, depth - 1) for _ in range(rng.randrange(4))]
    if kind == 5:
        return "[" + rng.choice((",", " ,\n")).join(parts) + "]"
    return "{" + ",".join(f'"{rng.choice(("a", "b", "é", chr(92) + "u0061"))}":{part}' for part in parts) + "}"


def some_bytes(rng, text):
    """The text as a record may have it: mostly in UTF-8, and sometimes damaged."""
    data = bytearray(text.encode(rng.choice(["utf-8"] * 17 + ["utf-8-sig", "utf-16"]), "surrogatepass"))
    if rng.random() < 0.3:
        at = rng.randrange(len(data))
        data[at : at + rng.randrange(2)] = rng.choice((b"", rng.randbytes(1), bytes([rng.choice(b'"\\,:.-+e0[]{} \n')])))
    return bytes(data)


def outcome(read, data):
    """The repr tells 1 from 1.0 and 0.0 from -0.0, shows the order of keys, and makes NaN equal to itself."""
    try:
        return repr(read(data))
    except (ValueError, msgspec.ValidationError):
        return "refused"


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "utf-32"])
def test_encoding_is_not_guessed(encoding):
    assert outcome(hf.JsonDeserializationSchema().deserialize, '{"a": 1}'.encode(encoding)) == "refused"


@pytest.mark.parametrize("seed", range(4))
def test_results_are_those_of_json_loads(seed):
    rng, schema, refused = random.Random(seed), hf.JsonDeserializationSchema(), 0
    for _ in range(1500):
        data = some_bytes(rng, some_json(rng))
        expected = outcome(json.loads, data)
        assert outcome(schema.deserialize, data) == expected, data
        refused += expected == "refused"
    assert 100 < refused < 700


@dataclasses.dataclass
class Reading:
    count: int
    level: float = 0.0
    name: str | None = None


def reading_by_json(data):
    """What a program would write without the schema."""
    found = json.loads(data)
    if type(found) is not dict or "count" not in found:
        raise ValueError
    reading = Reading(found["count"], found.get("level", 0.0), found.get("name"))
    if type(reading.count) is not int or type(reading.level) not in (int, float) or type(reading.name) not in (str, type(None)):
        raise ValueError
    try:
        return dataclasses.replace(reading, level=float(reading.level))
    except OverflowError:
        raise ValueError from None


def may_be_converted(data):
    """Reports whether all fields are scalars, for which test_reading.py has the rules."""
    try:
        return not any(isinstance(field, (list, dict)) for field in json.loads(data, parse_int=str).values())
    except ValueError:
        return False


@pytest.mark.parametrize("seed", range(2))
def test_fields_are_those_of_json_loads(seed):
    rng, schema, read = random.Random(seed), hf.JsonDeserializationSchema(Reading), 0
    for _ in range(1500):
        fields = [f'"{name}":{some_json(rng, 0)}' for name in rng.choices(("count", "level", "name"), k=rng.randrange(3))]
        fields.insert(rng.randrange(len(fields) + 1), f'"count":{rng.getrandbits(70)}')
        data = ("{" + ",".join(fields) + "}").encode(errors="surrogatepass")
        expected = outcome(reading_by_json, data)
        assert outcome(schema.deserialize, data) == expected or expected == "refused" and may_be_converted(data), data
        read += expected != "refused"
    assert 300 < read < 1300


@pytest.mark.parametrize("seed", range(2))
def test_what_is_written_reads_as_what_json_dumps_writes(seed):
    rng, schema = random.Random(seed), hf.JsonSerializationSchema()
    for _ in range(1000):
        if outcome(json.loads, text := some_json(rng)) != "refused":
            value = json.loads(text)
            expected = outcome(lambda value: json.loads(json.dumps(value, allow_nan=False)), value)
            assert outcome(lambda value: json.loads(schema(value).decode()), value) == expected, text


@dataclasses.dataclass
class Line:
    sku: str
    price: Decimal


@dataclasses.dataclass
class Order:
    customer: str
    placed: datetime
    lines: list[Line] = dataclasses.field(default_factory=list)


class Model(pydantic.BaseModel):
    count: pydantic.PositiveInt


class Typed(TypedDict):
    count: int


@pytest.mark.parametrize("type_, value, text", [
    (
        Order, Order("anna", datetime(2026, 1, 31, tzinfo=timezone.utc), [Line("a", Decimal("1.10"))]),
        b'{"customer":"anna","placed":"2026-01-31T00:00:00Z","lines":[{"sku":"a","price":"1.10"}]}',
    ),
    (list[Model], [Model(count=2)], b'[{"count":2}]'),
    (Model, Model(count=2), b'{"count":2}'),
    (Typed, {"count": 2}, b'{"count":2}'),
    (dict, {"a": None, "é": [1.5]}, '{"a":null,"é":[1.5]}'.encode()),
])
def test_declared_types_are_written_and_read(type_, value, text):
    assert hf.JsonSerializationSchema()(value) == text
    assert hf.JsonDeserializationSchema(type_).deserialize(text) == value


def test_unknown_fields_are_skipped_and_missing_ones_have_their_defaults():
    assert hf.JsonDeserializationSchema(Reading).deserialize(b'{"new":[{}],"count":1}') == Reading(1, 0.0, None)


@dataclasses.dataclass(frozen=True)
class Tree:
    readings: dict[str, list[Reading]]
    next: "Tree | None" = None


def test_defaults_are_set_and_written_like_other_fields(monkeypatch):
    monkeypatch.setattr(Record, "value", lambda record: record.text)
    text, schema = b'{"readings":{"a":[{"count":1}]}}', hf.JsonDeserializationSchema(Tree)
    for tree in schema.deserialize(text), *schema.deserialize_all([Record(text)]):
        assert vars(tree.readings["a"][0]) == vars(Reading(1)) and "next" in vars(tree)
    of_state = msgspec.json.decode(text, type=Tree)
    assert json.loads(hf.JsonSerializationSchema()(of_state)) == dataclasses.asdict(of_state)


def test_a_key_function_makes_pairs():
    assert hf.JsonSerializationSchema(key=lambda line: line.sku)(Line("a", Decimal(1))) == ("a", b'{"sku":"a","price":"1"}')


@pytest.mark.parametrize("type_, data, cause", [
    (dict, b'{"a":', r"not valid JSON: Expecting value: line 1 column 6"),
    (dict, b"", "not valid JSON: Expecting value"),
    (dict, b'{"a":"\xff"}', "not valid JSON: 'utf-8' codec can't decode byte 0xff in position 6"),
    (dict, b"[]", "does not match the type dict: Expected `object`, got `array`"),
    (list, b"[" * 1_000_000, "nested more deeply"),
    (Reading, b'{"new":' + b"[" * 1_000_000, "nested more deeply"),
    (Reading, b"{}", "does not match the type Reading: Object missing required field `count`"),
    (list[Line], b'[{"sku":[]}]', r"Expected `str`, got `array` - at `\$\[0\].sku`"),
    (Model, b'{"count":0}', "(?s)does not match the type Model.*greater than 0"),
], ids=lambda value: str(value)[:20])
def test_an_error_names_its_cause(type_, data, cause):
    with pytest.raises(ValueError, match=cause):
        hf.JsonDeserializationSchema(type_).deserialize(data)


@pytest.mark.parametrize("value, cause", [
    (Reading(1, float("nan")), "this Reading cannot be written as JSON: Out of range float"),
    ({"a": Record("")}, "this dict cannot be written as JSON: JSON cannot represent a Record"),
])
def test_what_json_has_no_form_for_is_refused(value, cause):
    with pytest.raises(ValueError, match=cause):
        hf.JsonSerializationSchema()(value)


def test_what_can_never_work_is_refused_at_once():
    with pytest.raises(hf.JobProgramError, match="cannot read the type .*Record.*expected a dataclass"):
        hf.JsonDeserializationSchema(Record)
    with pytest.raises(hf.JobProgramError, match="takes a function that returns the key"):
        hf.JsonSerializationSchema(Order)


def test_null_records_are_left_out_and_a_bad_one_fails_alone(monkeypatch):
    monkeypatch.setattr(Record, "value", lambda record: record.text)
    for texts, failed in ([b"1", None, b"NaN", b"null"], 0), ([b"1", None, b"{", b"NaN", b"null"], 1):
        job = tolerant(lambda values, _: values.print())
        job.task.deserialize = hf.JsonDeserializationSchema().deserialize_all
        job.begin(*texts).task.run(0, len(texts), ())
        assert job.task.outputs[0].rows == ["1", "nan", "None"]
        assert job.task.failed_records() == failed


@pytest.mark.parametrize("on_nodes", [False, True])
@pytest.mark.parametrize("type_, declared", [(Line, True), (Model, True), (dict, False)])
def test_a_join_knows_the_class_of_the_schema(on_nodes, type_, declared):
    env = hf.StreamExecutionEnvironment("node.invalid:1")
    source = hf.KafkaSource("lines", {"bootstrap.servers": "kafka.invalid:9092"}, on_nodes=on_nodes)
    lines = env.from_source(source, hf.JsonDeserializationSchema(type_)).key_by(str)
    lines.interval_join(lines).between(0, 1).process(lambda left, right: left, uid="join").print()
    (join,) = [operator for operator in env.job_spec("job").operators if operator.uid == "join"]
    assert list(join.definition.wrapped_states) == ([] if declared else ["left-values", "right-values"])

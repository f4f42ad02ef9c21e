"""Types of state that change: what an older version of a program has stored, as a newer one reads it."""

import dataclasses
import enum
import functools
import typing
from concurrent.futures import ThreadPoolExecutor
from datetime import date

import msgspec
import pydantic
import pytest
from keyedstate import opened

import holdfast as hf
from holdfast.errors import JobProgramError, StateError


def dataclass(name, *fields):
    """A class as one release of a program has it: another one may have the same name and other fields."""
    return dataclasses.make_dataclass(name, [(f[0], f[1], dataclasses.field(default=f[2])) if len(f) == 3 else f for f in fields])


Line = dataclass("Line", ("sku", str))
Long = dataclass("Line", ("code", str), ("count", int, 1))


class Color(enum.Enum):
    RED = "red"


class Old(pydantic.BaseModel):
    name: str


class New(pydantic.BaseModel):
    name: str
    paid: bool = False


class Point(typing.NamedTuple):
    x: int


class Space(typing.NamedTuple):
    x: int
    y: int = 5


def read_by(before, value, after, **change):
    """What the new program has of a value that the old one gave to a state, at the key k."""
    codec = hf.ValueStateDescriptor("profile", before, type_version=change.pop("was", 0), migrate=change.pop("had", None)).codec()
    held = codec.encode(codec.hold(value))
    if change.get("migrate") and not isinstance(codec.hold(value), bytes) or change.pop("versions", False):
        held = bytes(4) + held  # as a node restores it into a state that has migrations
    state, hand, table, _ = opened(hf.ValueStateDescriptor("profile", after, **change))
    hand("k")
    table.current.value = table.kind.codec.decode(held)
    return state.value()


@pytest.mark.parametrize("before,value,after,expected", [
    (dataclass("P", ("n", int)), (3,), dataclass("P", ("n", int), ("paid", bool, False)), (3, False)),
    (dataclass("P", ("n", int), ("paid", bool)), (3, True), dataclass("P", ("n", int)), (3,)),
    (dataclass("P", ("n", int)), (3,), dataclass("P", ("n", float)), (3.0,)),
    (dataclass("P", ("n", int)), (3,), dataclass("P", ("n", int | None), ("more", list[int] | None, None)), (3, None)),
    (dataclass("P", ("n", int)), (3,), dataclass("Q", ("n", int)), (3,)),
    (dataclass("P", ("lines", dict)), ({7: (1,)},), dataclass("P", ("lines", dict), ("paid", bool, False)), ({7: (1,)}, False)),
])
def test_fields_change(before, value, after, expected):
    found = read_by(before, before(*value), after)
    assert type(found) is after and dataclasses.astuple(found) == expected and type(found.__dict__.get("n", 0)) is type(after(*expected).__dict__.get("n", 0))
    assert read_by(before, before(*value), after | None) == found


def test_other_classes_change_too():
    assert read_by(Old, Old(name="a"), New) == New(name="a")
    assert read_by(Point, Point(1), Space) == Space(1, 5)
    assert read_by(list[Line], [Line("a")], list[dataclass("Line", ("sku", str), ("count", int, 1))])[0].count == 1
    animal = dataclass("Animal", ("name", str))
    dog = dataclasses.make_dataclass("Dog", [("age", int, 1)], bases=(animal,))
    assert read_by(animal, animal("a"), dog) == dog("a", 1)


def test_fields_of_extended_json_change():
    """A field that goes takes its class along, and one that comes may have a class that was there."""
    before = dataclass("P", ("at", dict), ("color", Color), ("lines", dict[int, Line]), ("points", dict))
    value = before({1: 2}, Color.RED, {7: Line("a")}, {})
    assert read_by(before, value, dataclass("P", ("at", dict))).at == {1: 2}
    assert read_by(dict[date, before], {date(2026, 1, 31): value}, dict[date, dataclass("P", ("at", dict))])[date(2026, 1, 31)].at == {1: 2}
    after = dataclass("P", ("at", dict), ("color", Color), ("second", Color, Color.RED), ("third", dict[str, Color], None))
    assert read_by(before, value, after) == after({1: 2}, Color.RED)
    with pytest.raises(StateError, match=r"has a Line, which the declared type does not name; if it was renamed, pass renamed= \(at the key 'k'\)"):
        read_by(before, value, dataclass("P", ("lines", dict)))


def test_classes_of_the_same_name():
    """They are told apart by their modules, in whichever order the type has them."""
    sold, returned = (dataclass("Entry", ("at", dict)) for _ in range(2))
    sold.__module__, returned.__module__ = "sold", "returned"
    before = dataclass("P", ("first", sold), ("second", returned))
    after = dataclass("P", ("second", returned, None), ("first", sold, None))
    value = before(sold({1: 2}), returned({3: 4}))
    assert read_by(before, value, after) == after(returned({3: 4}), sold({1: 2}))
    assert read_by(before, value, dataclass("P", ("second", returned))).second == returned({3: 4})
    alone = dataclass("P", ("first", sold))
    with pytest.raises(StateError, match="has a Entry, which the declared type does not name; if it was renamed, pass renamed={'returned.Entry': 'Entry'}"):
        read_by(alone, alone(sold({1: 2})), after)
    assert read_by(alone, alone(sold({1: 2})), after, renamed={"sold.Entry": "Entry"}) == after(None, sold({1: 2}))


@pytest.mark.parametrize("before,value,after", [
    (Line, Line("a"), dataclass("Line", ("sku", str), ("count", int))), (Line, Line("a"), dataclass("Line", ("sku", str), ("count", int)) | None),
    (list[Line], [Line("a")], list[dataclass("Line", ("sku", str), ("count", int))]),
    (dict, {"sku": "a"}, dataclass("Line", ("sku", str), ("count", int))),
])
def test_new_field_without_a_default_says_what_to_do(before, value, after):
    with pytest.raises(StateError, match=r"state 'profile': .* no field 'count', and Line has no default .*migrate= \(at the key 'k'\)"):
        read_by(before, value, after)
    with pytest.raises(StateError, match=r"(?s)state 'profile': .*paid.*\(at the key 'k'\)"):
        read_by(Old, Old(name="a"), pydantic.create_model("New", name=(str, ...), paid=(bool, ...)))


def test_renamed_fields():
    code = {"code": "sku"}
    assert read_by(Line, Line("a"), Long, renamed=code) == Long("a", 1)
    cart, new_cart = dataclass("Cart", ("lines", list[Line]), ("open", dict)), dataclass("Cart", ("lines", list[Long]), ("open", dict))
    for opened_at in ({}, {date(2026, 1, 31): 1}):  # as plain JSON, and as extended
        assert read_by(cart, cart([Line("a")], opened_at), new_cart, renamed=code) == new_cart([Long("a")], opened_at)
    assert read_by(Long, Long("a", 2), Long, renamed=code) == Long("a", 2)
    assert read_by(Old, Old(name="a"), pydantic.create_model("New", title=(str, ...)), renamed={"title": "name"}).title == "a"
    item = dataclass("Item", ("code", str), ("rest", dict, None))
    line = dataclass("Line", ("code", str), ("rest", dict, None))
    assert read_by(line, line("a", {1: 2}), item, renamed={"Item": "Line"}) == item("a", {1: 2})
    with pytest.raises(StateError, match=r"has a Line, which the declared type does not name; .* renamed= \(at the key 'k'\)"):
        read_by(line, line("a", {1: 2}), item)
    for type_, renamed in ((Long, {"other": "sku"}), (dict, code), (Line, {"sku": "sku"})):
        with pytest.raises(JobProgramError, match="state 'profile': renamed= says"):
            hf.ValueStateDescriptor("profile", type_, renamed=renamed).proto()


class Bought(msgspec.Struct, tag="bought", rename="camel"):
    item_name: str


class Sold(msgspec.Struct, tag="sold", rename="camel"):
    item_name: str


class Traded(msgspec.Struct, tag="sold", rename="camel"):
    good_name: str


class Row(msgspec.Struct, tag="row", array_like=True):
    one: int


def test_renamed_fields_of_structs():
    name = {"good_name": "itemName"}
    assert read_by(Bought | Sold, Sold("a"), Bought | Traded, renamed=name) == Traded("a")
    assert read_by(Bought | Traded, Traded("a"), Bought | Traded, renamed=name) == Traded("a")
    assert read_by(Bought | Row, Row(1), Traded | Row, renamed=name) == Row(1)


def test_what_no_longer_fits_is_said(caplog):
    number = dataclass("Line", ("sku", int))
    assert [read_by(Line, Line("a7"), number), read_by(Line, Line("a7"), number)] == [number("a7")] * 2
    assert [record.getMessage() for record in caplog.records] == ["state 'profile': its type says int, which 'a7' does not match; it stays as it is"] * 2
    with pytest.raises(StateError, match=r"state 'profile': 'blue' is not a valid Color \(at the key 'k'\)"):
        read_by(dict, {"color": "blue"}, dataclass("Line", ("color", Color)))


# Versions


def in_euros(cents: int) -> float:
    return cents / 100


def of_b(old: dict) -> int:
    return old["b"]


def from_line(old: Line) -> Long:
    return Long(old.sku, 7)


def test_migration_makes_new_values_of_old_ones():
    assert read_by(int, 250, float, type_version=1, migrate=in_euros) == 2.5
    assert read_by(Line, Line("a"), Long, type_version=2, migrate=from_line, versions=True) == Long("a", 7)
    assert read_by(Line, Line("a"), Long, type_version=2, migrate={0: lambda old: Long(old["sku"])}, versions=True) == Long("a", 1)
    both = {0: in_euros, 1: lambda euros: euros}
    assert read_by(float, 2.5, float, was=1, had=in_euros, type_version=2, migrate=both) == 2.5
    assert read_by(float, 2.5, float, was=2, had=both, type_version=2, migrate=both) == 2.5


class Halve:
    def __init__(self, by):
        self.by = by

    def __call__(self, number: "int") -> "Nowhere":  # noqa: F821
        return number / self.by


def test_type_of_the_parameter_is_what_counts():
    @dataclasses.dataclass
    class Money:
        cents: int

    def from_cents(cents: "int") -> "Money":
        return Money(cents)

    def from_money(money: "Money") -> "Nowhere":  # noqa: F821
        return money.cents

    assert read_by(int, 250, Money, type_version=1, migrate=from_cents) == Money(250)
    assert read_by(Money, Money(5), int, type_version=1, migrate=from_money, versions=True) == 5
    with ThreadPoolExecutor() as threads:  # as an attempt reads it
        assert threads.submit(read_by, Money, Money(5), int, type_version=1, migrate=from_money, versions=True).result() == 5
    assert read_by(int, 4, float, type_version=1, migrate=Halve(2)) == read_by(int, 4, float, type_version=1, migrate=Halve(2).__call__) == 2.0
    assert read_by(int, 4, float, type_version=1, migrate=functools.partial(Halve.__call__, Halve(4))) == 1.0
    with pytest.raises(JobProgramError, match="state 's': migrate= has a parameter 'old' whose type cannot be looked up: name 'Nowhere'"):
        hf.ValueStateDescriptor("s", int, type_version=1, migrate=unknown).proto()


def unknown(old: "Nowhere"):  # noqa: F821
    pass


def test_descriptor_names_what_it_migrates():
    spec = hf.ListStateDescriptor("s", float, type_version=2, migrate={1: lambda euros: euros, 0: in_euros}).proto()
    assert (spec.type, spec.type_version) == ("float64", 2)
    assert [(older.type_version, older.type) for older in spec.migrates] == [(0, "int64"), (1, "float64")]
    spec = hf.MapStateDescriptor("s", Long, type_version=2, migrate=from_line).proto()
    assert [(older.type_version, older.type) for older in spec.migrates] == [(0, "json"), (1, "json")]
    for version, migrate in ((0, in_euros), (1, {1: in_euros}), (1, {})):
        with pytest.raises(JobProgramError, match=f"state 's': migrate= converts only versions below type_version=, which is {version}"):
            hf.ValueStateDescriptor("s", float, type_version=version, migrate=migrate).proto()


def test_migration_that_fails_names_state_and_key():
    with pytest.raises(StateError, match=r"state 'profile': its migration from version 0 failed: KeyError\('b'\) \(at the key 'k'\)") as error:
        read_by(dict, {"a": 1}, int, type_version=1, migrate=of_b, versions=True)
    assert isinstance(error.value.__cause__, KeyError)
    with pytest.raises(StateError, match="state 'profile' has the type int, and cannot keep 'a'"):
        read_by(dict, {"b": "a"}, int, type_version=1, migrate=of_b, versions=True)
    with pytest.raises(StateError, match="of version 1 of its type, but no migration from that"):
        read_by(float, 2.5, float, was=1, had=in_euros, type_version=2, migrate={0: in_euros})


def test_every_kind_of_state_migrates():
    def descriptors(type_, **change):
        yield hf.ListStateDescriptor("s", type_, **change), lambda state: state.add(250), lambda state: state.get()[0]
        yield hf.MapStateDescriptor("s", type_, **change), lambda state: state.put("a", 250), lambda state: state["a"]
        yield hf.ReducingStateDescriptor("s", type_, reduce=max, **change), lambda state: state.add(250), lambda state: state.get()

    before = {"type_version": 1, "migrate": lambda cents: cents}  # its values have versions, too
    after = {"type_version": 2, "migrate": in_euros}
    for (old, write, _), (new, _, read) in zip(descriptors(int, **before), descriptors(float, **after)):
        state, hand, table, _ = opened(old)
        hand("k")
        write(state)
        value = table.current.value
        state, hand, table, _ = opened(new)
        hand("k")
        table.current.value = value
        assert read(state) == 2.5


def test_operator_state_migrates(monkeypatch):
    monkeypatch.setenv("HOLDFAST_ADDRESS", "127.0.0.1:1")
    found = {}

    class Keeper(hf.MapFunction):
        def open(self, ctx):
            found["list"] = ctx.get_operator_list_state("list", Long, type_version=1, migrate=from_line)
            found["union"] = ctx.get_union_list_state("union", Long, renamed={"code": "sku"})
            found["rules"] = ctx.get_broadcast_state("rules", date, float, type_version=1, migrate=in_euros)

        def map(self, value):
            return value

    env = hf.StreamExecutionEnvironment()
    env.enable_checkpointing(1000)
    env.from_source(hf.KafkaSource("words", {"bootstrap.servers": "kafka:9092"})).map(Keeper(), uid="keeper").print()
    states = {state.name: state for state in env.job_spec("j").operators[1].operator_states}
    assert [(older.type_version, older.type) for older in states["rules"].migrates] == [(0, "int64")]
    assert (states["rules"].map_key_type, states["union"].type, len(states["union"].migrates)) == ("string", "json", 0)
    found["list"].add(Long("a"))
    found["rules"].put(date(2026, 1, 31), 2.5)
    assert found["list"].get() == [Long("a")] and found["rules"].items() == [(date(2026, 1, 31), 2.5)]
    with pytest.raises(StateError, match="operator state 'rules' has keys of the type date"):
        found["rules"].get("2026-01-31")
    with pytest.raises(StateError, match="operator state 'list' cannot keep this Line"):
        found["list"].add(Line("a"))

"""What a program gives to a state comes back equal and of the same type, also after a restart, or is refused where the program can
see why."""

import collections
import dataclasses
import enum
import json
import math
import numbers
import pathlib
import threading
import typing
import uuid
import zoneinfo
from concurrent.futures import ThreadPoolExecutor
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from fractions import Fraction

import msgspec
import pydantic
import pytest
from keyedstate import flushed, forget, opened

import holdfast as hf
from holdfast._proto import job_pb2 as job
from holdfast.errors import JobProgramError, StateError


class Color(enum.Enum):
    RED = "red"
    BLUE = "blue"


class Level(enum.IntEnum):
    LOW = 1


class Status(str, enum.Enum):
    OPEN = "open"


class Access(enum.Flag):
    READ = 1
    WRITE = 2


class Odd(enum.Enum):
    PAIR = (1, 2)


class Point(typing.NamedTuple):
    x: int
    y: float = 0.5


@dataclasses.dataclass
class Line:
    sku: str
    count: int = 1


@dataclasses.dataclass
class Cart:
    lines: list[Line] = dataclasses.field(default_factory=list)
    opened: datetime | None = None
    color: Color = Color.RED
    by_size: dict[int, Line] = dataclasses.field(default_factory=dict)


@dataclasses.dataclass(frozen=True, slots=True)
class Frozen:
    at: tuple[int, int]
    rest: dict = dataclasses.field(default_factory=dict)


@dataclasses.dataclass
class Derived:
    one: int
    two: int = dataclasses.field(init=False)

    def __post_init__(self):
        self.two = self.one * 2


@dataclasses.dataclass(eq=False)
class NoEquality:
    one: int

    def __eq__(self, other):
        return self is other or vars(self) == vars(other)


@dataclasses.dataclass
class Node:
    name: str
    children: "list[Node]" = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Careless:
    """Annotations that are not true, which nobody enforces."""

    name: str = None
    total: int = 0


@dataclasses.dataclass
class Cached:
    """What is no field comes from the constructor."""

    one: int
    rest: dict = dataclasses.field(default_factory=dict)

    def __post_init__(self):
        self.cache = {}


@dataclasses.dataclass
class Constructed:
    one: int
    rest: dict

    def __init__(self, one=0, rest=None):
        self.one, self.rest, self.cache = one, rest or {}, {}


@dataclasses.dataclass
class Taxed:
    price: float
    rate: dataclasses.InitVar[float] = 0.5

    def __post_init__(self, rate):
        self.price *= 1 + rate


T = typing.TypeVar("T")


@dataclasses.dataclass
class Generic(typing.Generic[T]):
    one: T
    more: list[T]


class Item(pydantic.BaseModel):
    price: Decimal
    at: datetime
    tags: set[str] = set()


class Order(pydantic.BaseModel):
    items: list[Item] = []
    by_page: dict[int, int] = pydantic.Field(default={}, alias="byPage")


class Struct(msgspec.Struct):
    one: int
    many: tuple[int, ...] = ()


class Box(typing.TypedDict):
    size: int
    inside: list[Line]


class Seen(pydantic.BaseModel):
    name: str
    _times: int = 0


class Web(pydantic.BaseModel):
    link: pydantic.HttpUrl
    file: pathlib.Path


@dataclasses.dataclass
class Loose:
    """Annotations that say what a value can do."""

    number: numbers.Number
    name: typing.Hashable
    real: typing.SupportsFloat = 1.5


@dataclasses.dataclass
class Login:
    name: str
    kind: typing.Literal["login"] = "login"


@dataclasses.dataclass
class Logout:
    name: str
    kind: typing.Literal["logout"] = "logout"


class Tags(list):
    pass


NOW = datetime(2026, 1, 31, 12, 30, 1, 250000)
BERLIN = timezone(timedelta(hours=1))
SCALARS = [(int, -(2**63)), (int, 2**63 - 1), (float, math.inf), (float, -0.0), (str, "é\n\x00"), (bytes, b"\xff"), (bool, True)]
DECLARED = [
    (dict[int, str], {7: "a", 8: "b"}), (dict[float, int], {1.5: 1}), (dict[bool, int], {True: 1}), (dict[bytes, int], {b"\xff": 1}),
    (dict[Color, int], {Color.RED: 1}), (dict[Level, int], {Level.LOW: 1}), (dict[tuple[int, str], int], {(1, "a"): 2}),
    (dict[date, int], {date(2026, 1, 31): 1}), (dict[int | str, int], {1: 1, "1": 2}), (dict[str | None, int], {None: 1}),
    (dict[str, dict[int, list[Decimal]]], {"a": {1: [Decimal("1.10")]}}),
    (tuple, (1, (2, [3]))), (tuple[int, str], (1, "a")), (tuple[int, ...], (1, 2)), (Point, Point(1)), (list[Point], [Point(1, 2.0)]),
    (Line, Line("a")), (Cart, Cart([Line("a"), Line("b", 2)], NOW, Color.BLUE, {7: Line("c")})), (Frozen, Frozen((1, 2), {3: (4,)})),
    (Derived, Derived(2)), (NoEquality, NoEquality(2)), (Node, Node("a", [Node("b", [Node("c")])])), (Careless, Careless()),
    (Careless, Careless("a", 2.5)), (Taxed, Taxed(2.0)), (Generic[Color], Generic(Color.RED, [Color.BLUE])), (Generic, Generic(7, [(1,)])),
    (Order, Order(items=[Item(price="1.10", at=NOW, tags={"a"})], byPage={7: 1})),
    (dict[int, Order], {1: Order()}), (Struct, Struct(1, (2, 3))), (Box, {"size": 1, "inside": [Line("a")]}), (Tags, Tags("ab")),
    (datetime, NOW), (datetime, NOW.replace(tzinfo=BERLIN)), (date, NOW.date()), (time, time(1, 2, 3, 4)), (timedelta, timedelta(-1, 2, 3)),
    (Decimal, Decimal("1.100")), (Decimal, Decimal("-Infinity")), (Fraction, Fraction(1, 3)), (complex, 1 + 2j), (uuid.UUID, uuid.UUID(int=7)),
    (set, {1, 2}), (set[str], {"a"}), (set[Point], {Point(1)}), (frozenset[int], frozenset({1})), (bytearray, bytearray(b"\x00")),
    (Color, Color.BLUE), (Level, Level.LOW), (Status, Status.OPEN), (Access, Access.READ | Access.WRITE), (Odd, Odd.PAIR),
    (collections.Counter, collections.Counter("aab")), (collections.Counter[int], collections.Counter([7, 7])),
    (collections.defaultdict[str, int], collections.defaultdict(int, a=1)), (collections.defaultdict, collections.defaultdict(list, a=[1])),
    (collections.deque, collections.deque([1, 2])), (collections.deque[int], collections.deque([1, 2], maxlen=2)),
    (collections.OrderedDict[str, int], collections.OrderedDict(b=1, a=2)),
    (int | None, 3), (str | datetime, NOW), (str | datetime, "2026-01-31T12:30:01"), (Line | Cart, Cart()), (Line | None, Line("a")),
    (Color | str, Color.RED), (Color | str, "red"), (typing.Literal["a", "b"], "b"), (list[float], [math.nan, 1e300, 5e-324]),
    (list[int], [10**30]), (list[typing.Any], [(1, {2: 3})]), (typing.Sequence[int], (1, 2)), (typing.Annotated[dict[int, int], "x"], {1: 2}),
    (list[job.JobSpec], [job.JobSpec(name="a")]), (Web, Web(link="http://a.b/c", file="/a")), (Loose, Loose(1, "a")), (numbers.Real, 1.5),
    (Login | Logout, Logout("a")), (date | datetime, NOW), (date | datetime, NOW.date()),
]
UNDECLARED = [
    {"a": [1, 2.5, True, None, "é"]}, {7: 3}, {"7": 1, 7: 2}, {1.5: 1, True: 2, None: 3}, {(1, "a"): {2}}, (1, (2, [3])), [(1,), {"a": (2,)}],
    {"$a": 1}, {"$tuple": [1]}, {"$a": None}, {1: {"$tuple": [1]}}, {"a": '{"$'}, {1, 2}, frozenset({"a"}), b"\xff", {"a": bytearray(b"a")}, NOW,
    {"at": NOW.replace(tzinfo=BERLIN)}, [date(2026, 1, 31), time(1), timedelta(1, 2, 3)], Decimal("1.10"), Fraction(1, 3), 2j, uuid.UUID(int=7),
    collections.Counter("aab"), {"a": collections.Counter([7])}, collections.defaultdict(int, a=1), collections.OrderedDict(a=1),
    collections.deque([1], maxlen=3), [math.inf, math.nan], {"a": None, "b": math.nan}, [10**30, -0.0, 1e300], "", 0, False, [], {}, (),
]


def exactly(one, other):
    """Whether two values are equal in all their parts and types."""
    if type(one) is not type(other):
        return False
    if isinstance(one, float):
        return repr(one) == repr(other)
    if isinstance(one, dict):
        factories = getattr(one, "default_factory", None), getattr(other, "default_factory", None)
        return factories[0] is factories[1] and exactly(list(one.items()), list(other.items()))
    if isinstance(one, (list, tuple, collections.deque)):
        return getattr(one, "maxlen", None) == getattr(other, "maxlen", None) and len(one) == len(other) and all(map(exactly, one, other))
    if isinstance(one, (set, frozenset)):
        return exactly(sorted(one, key=repr), sorted(other, key=repr))
    if dataclasses.is_dataclass(one) or isinstance(one, msgspec.Struct):
        names = getattr(one, "__struct_fields__", None) or [field.name for field in dataclasses.fields(one)]
        return all(exactly(getattr(one, name), getattr(other, name)) for name in names)
    return one == other and repr(one) == repr(other) or isinstance(one, datetime) and one == other and one.utcoffset() == other.utcoffset()


def restarted(descriptor, use):
    """Lets `use` change a state, and returns it as another process finds it."""
    state, hand, table, copy = opened(descriptor)
    hand("k")
    use(state)
    stored = {}
    flushed(copy, stored, table.kind)
    forget(table, stored)
    hand("k")
    return state


@pytest.mark.parametrize("type_,value", SCALARS + DECLARED + [(None, v) for v in UNDECLARED] + [(dict, {7: 1}), (list, (1,)), (json, {7: 1})], ids=repr)
def test_value_comes_back(type_, value):
    descriptor = hf.ValueStateDescriptor("s", type_)
    found = []
    again = restarted(descriptor, lambda state: (state.update(value), found.append(state.value())))
    assert exactly(found[0], value)
    assert exactly(again.value(), value)
    assert exactly(restarted(hf.ListStateDescriptor("s", type_), lambda state: state.add_all([value, value])).get(), [value, value])
    assert exactly(restarted(hf.MapStateDescriptor("s", type_), lambda state: state.put("a", value)).items(), [("a", value)])


@pytest.mark.parametrize("hour", [datetime(2026, 10, 25, 2, 30), datetime(2026, 10, 25, 2, 30, fold=1), datetime(2026, 3, 29, 2, 30)], ids=repr)
def test_hour_that_a_night_has_twice_or_not_at_all(hour):
    """Python says that such a time equals none of another time zone, so neither the one that comes back."""
    at = hour.replace(tzinfo=zoneinfo.ZoneInfo("Europe/Berlin"))
    for type_, value, part in [
        (datetime, at, lambda found: found), (Cart, Cart(opened=at), lambda found: found.opened), (set[datetime], {at}, min),
        (set[tuple[int, datetime]], {(1, at)}, lambda found: min(found)[1]), (dict[datetime, int], {at: 1}, min), (None, [at], min),
        (Order, Order(items=[Item(price=1, at=at)]), lambda found: found.items[0].at),
    ]:
        found = part(restarted(hf.ValueStateDescriptor("s", type_), lambda state, value=value: state.update(value)).value())
        assert found.isoformat() == at.isoformat()


@pytest.mark.parametrize("class_", [Cached, Constructed])
def test_constructor_is_called(class_):
    codec = hf.ValueStateDescriptor("s", class_).codec()
    for value in (class_(1), class_(1, {7: (1,)})):
        found = codec.give(codec.hold(value))
        assert found == value and found.cache == {}


# What other programs read and write


@pytest.mark.parametrize("type_,value,text", [
    (dict, {"a": [1, None, "é"]}, '{"a":[1,null,"é"]}'), (None, [1.5, float("nan")], "[1.5,NaN]"), (Line, Line("a"), '{"sku":"a","count":1}'),
    (Careless, Careless(), '{"name":null,"total":0}'), (Careless, Careless("a", 2.5), '{"name":"a","total":2.5}'),
    (dict[int, str], {7: "a"}, '{"7":"a"}'), (tuple[int, str], (1, "a"), '[1,"a"]'), (Order, Order(byPage={7: 1}), '{"items":[],"byPage":{"7":1}}'),
    (datetime, NOW, '"2026-01-31T12:30:01.250000"'), (Decimal, Decimal("1.10"), '"1.10"'), (collections.Counter[str], collections.Counter("a"), '{"a":1}'),
    (dict, {"$a": 1}, '{"$a":1}'),
])
def test_json_is_plain_where_it_can_be(type_, value, text):
    descriptor = hf.ValueStateDescriptor("s", type_)
    assert descriptor.proto().type == "json"
    assert descriptor.codec().hold(value) == text.encode()


@pytest.mark.parametrize("type_,text,value", [
    (dict, '{"7":1,"7":2}', {"7": 2}), (dict[int, int], '{"7":1,"7":2}', {7: 2}), (None, "[NaN,1e400]", [math.nan, math.inf]),
    (Careless, '{"name": null, "total": 2.5}', Careless(None, 2.5)), (Cart, '{"lines":[{"sku":"a","count":1}]}', Cart([Line("a")])),
    (list[tuple[int, int]], "[[1,2]]", [(1, 2)]), (set, "[1]", {1}), (float | None, "3", 3.0),
    (tuple[int, int], "[1,2,3]", (1, 2, 3)), (bytes | Point, "[1,2.5]", Point(1, 2.5)), (dict[str, int] | list[Line] | Cart, '[{"sku":"a"}]', [Line("a")]),
    (Login | Logout, '{"kind":"logout","name":"a"}', Logout("a")), (date | datetime, '"2026-01-31T12:30:01.250000"', NOW), (dict, '{"$tuple":[1]}', {"$tuple": [1]}),
    (Frozen, '{"at":[1,2],"rest":{"a":NaN}}', Frozen((1, 2), {"a": math.nan})),
])
def test_what_others_wrote_is_read(type_, text, value):
    assert exactly(hf.ValueStateDescriptor("s", type_).codec().give(text.encode()), value)


def test_class_without_a_declaration_is_refused():
    codec = hf.ValueStateDescriptor("pages", dict).codec()
    for value, told in ((Status.OPEN, "a Status would come back as str"), (Point(1), "a Point would come back as tuple")):
        with pytest.raises(hf.StateError, match=f"{told} unless the type of the state names this class"):
            codec.hold({"a": value})


# Refused


class Thing:
    pass


class Rounded(numbers.Real):
    """As the numbers of numpy, which are no float."""

    def __float__(self):
        return 1.5

    def __eq__(self, other):
        return other == 1.5


Rounded.__abstractmethods__ = frozenset()


class Stamp(datetime):
    pass


@dataclasses.dataclass
class Locked:
    name: str
    lock: threading.Lock().__class__


@dataclasses.dataclass
class Outer:
    inner: dict[str, list[Locked]]


class Secret(pydantic.BaseModel):
    word: pydantic.SecretStr


class Unfinished(pydantic.BaseModel):
    later: "Nowhere"  # noqa: F821


class Deep(pydantic.BaseModel, arbitrary_types_allowed=True):
    thing: Thing


@pytest.mark.parametrize("type_,text", [
    (Thing, "it has the type Thing"), (Stamp, "it has the type Stamp"), (list[Thing], "it has the type Thing"), (Locked, "the field 'lock' of Locked has the type lock"),
    (Outer, "the field 'lock' of Locked has the type lock"), (Deep, "the field 'thing' of Deep has the type Thing"),
    (typing.Callable[[int], int], "it has the type Callable"), (Secret, "the field 'word' of Secret has the type SecretStr"),
])
def test_type_that_cannot_be_kept_is_refused_when_the_program_starts(monkeypatch, type_, text):
    monkeypatch.setenv("HOLDFAST_ADDRESS", "127.0.0.1:1")
    for descriptor in (hf.ValueStateDescriptor("cart", type_), hf.MapStateDescriptor("cart", type_)):
        env = hf.StreamExecutionEnvironment()
        words = env.from_source(hf.KafkaSource("words", {"bootstrap.servers": "kafka:9092"}))
        words.key_by(str).map(hf.stateful(cart=descriptor)(lambda word, cart: word), uid="carts")
        with pytest.raises(JobProgramError, match=f"state 'cart': {text}.*, which a state cannot keep"):
            env.job_spec("j")


@pytest.mark.parametrize("type_,value,text", [
    (dict, {"a": [Thing()]}, r"a Thing cannot be kept.*at \['a'\]\[0\]"), (dict, {"line": Line("a")}, "a Line cannot be kept unless the type of the state names this class"),
    (Line, {"sku": "a"}, "this dict: the type of the state is Line"), (Line, Line(Thing()), "a Thing cannot be kept.*at .sku"), (None, Color.RED, "Color"), (None, "\ud800", "surrogates"),
    (list, collections.defaultdict(lambda: 5), "default_factory"), (Cart, Line("a"), "this Line: the type of the state is Cart"),
])
def test_value_that_cannot_be_kept_is_refused_at_its_line(type_, value, text):
    state, hand, _, _ = opened(hf.ValueStateDescriptor("cart", type_))
    hand("k")
    with pytest.raises(StateError, match=f"(?s)state 'cart'.*({text})"):
        state.update(value)
    cycle = []
    cycle.append(cycle)
    with pytest.raises(StateError, match="state 'cart'"):
        state.update(cycle)
    assert state.value() is None


def test_factories_of_defaults_come_back():
    nested = collections.defaultdict(lambda: collections.defaultdict(int))
    nested["a"]["b"] += 1
    zeros = collections.defaultdict(lambda: 0, a=1)
    for type_, value in ((collections.defaultdict[str, collections.defaultdict[str, int]], nested), (collections.defaultdict[str, int], zeros), (dict, zeros)):
        found = restarted(hf.ValueStateDescriptor("s", type_), lambda state, value=value: state.update(value)).value()
        assert found == value and found["new"] == value["new"]
    found = restarted(hf.ValueStateDescriptor("s", collections.defaultdict[str, collections.defaultdict[str, int]]), lambda state: state.update(nested)).value()
    found["c"]["d"] += 1
    assert found["c"] == {"d": 1}
    for type_, value in ((dict, nested), (collections.defaultdict[str, int], collections.defaultdict(lambda: 5))):
        with pytest.raises(StateError, match="default_factory of a defaultdict cannot be kept"):
            hf.ValueStateDescriptor("s", type_).codec().hold(value)


def test_what_would_not_come_back_is_named():
    seen = Seen(name="a")
    seen._times = 1
    for type_, value, place in ((Seen, seen, ""), (dict[str, list[Seen]], {"a": [Seen(name="b"), seen]}, r" \(at \['a'\]\[1\]\)")):
        state, hand, _, _ = opened(hf.ValueStateDescriptor("s", type_))
        hand("k")
        with pytest.raises(StateError, match=f"the value would be different after being stored and read back{place}$"):
            state.update(value)


def test_model_that_is_not_finished_is_refused():
    with pytest.raises(JobProgramError, match="state 's': Unfinished names a class that does not exist: name 'Nowhere'"):
        hf.ValueStateDescriptor("s", Unfinished).proto()


def test_numbers_and_times_of_other_packages():
    codec = hf.ValueStateDescriptor("s", dict).codec()
    assert exactly(codec.give(codec.hold({"a": [Rounded(), Stamp(2026, 1, 31)]})), {"a": [1.5, datetime(2026, 1, 31)]})


def local():
    """Classes that a function defines, with annotations that are texts."""

    @dataclasses.dataclass
    class Inner:
        at: "datetime"

    @dataclasses.dataclass
    class Local:
        inner: "Inner | None" = None
        at: "datetime" = NOW
        note: "in words" = ""  # noqa: F722
        away: "nowhere.Away" = 0  # noqa: F821
        listed: [int] = 0

    return hf.ValueStateDescriptor("s", Local), Local(Inner(NOW))


def test_classes_of_a_function():
    @dataclasses.dataclass
    class Inner:
        at: "datetime"

    @dataclasses.dataclass
    class Local:
        inner: "list[Inner]"

    codec, value = hf.ValueStateDescriptor("s", Local).codec(), Local([Inner(NOW)])
    assert codec.hold(value) == b'{"inner":[{"at":"2026-01-31T12:30:01.250000"}]}'
    with ThreadPoolExecutor() as threads:  # as an attempt does it
        codec = threads.submit(hf.ValueStateDescriptor("s", Local).codec).result()
    assert exactly(codec.give(codec.hold(value)), value)


def test_class_that_annotations_do_not_reach_is_explained():
    descriptor, value = local()
    codec = descriptor.codec()
    assert exactly(codec.give(codec.hold(type(value)())), type(value)())
    with pytest.raises(StateError, match="a Inner cannot be kept.*; the annotation of .*Local.inner cannot be looked up: name 'Inner' is not defined"):
        codec.hold(value)
    for type_ in ("Line", list["Line"], typing.Optional["Line"]):
        with pytest.raises(StateError, match="a Line cannot be kept.*; it has the text 'Line' in place of a class"):
            hf.ValueStateDescriptor("s", type_).codec().hold([Line("a")])


class NumpyBool:
    """As numpy has it: it is no bool, and no number."""

    def __bool__(self):
        return True

    def __eq__(self, other):
        return other is True


NumpyBool.__module__, NumpyBool.__name__, Rounded.__module__ = "numpy", "bool_", "numpy"


def test_truth_values_and_numbers_of_numpy():
    found = {"high": NumpyBool(), "mean": Rounded()}
    for type_ in (dict, dict[str, typing.Any], dict[str, bool | float]):
        codec = hf.ValueStateDescriptor("s", type_).codec()
        assert exactly(codec.give(codec.hold(found)), {"high": True, "mean": 1.5})
    for key, held in ((NumpyBool(), True), (Rounded(), 1.5)):
        keys = hf.engine.statecodec.keys.Keys()
        assert exactly(keys.given(keys.column([key])), [held])


class Number:
    def __init__(self, value):
        self.value = value

    def __repr__(self):
        return f"Number({self.value})"

    def __index__(self):
        return self.value


@pytest.mark.parametrize("type_,value,kept", [
    (int, True, 1), (int, Number(7), None), (int, Level.LOW, None), (int, 2.0, None), (int, "7", None), (int, 2**63, None), (int, -(2**63) - 1, None),
    (float, 3, 3.0), (float, Decimal("1.5"), None), (float, "1.5", None), (float, 10**400, None), (str, Status.OPEN, None), (str, 7, None),
    (str, b"a", None), (str, "\ud800", None), (bytes, bytearray(b"a"), b"a"), (bytes, "a", None), (bytes, 3, None), (bool, 7, None), (bool, 0, False),
    (bool, "false", None), (bool, 1.5, None),
], ids=repr)
def test_scalar_of_another_type_is_converted_or_refused(type_, value, kept):
    ttl = hf.StateTtlConfig(timedelta(hours=1))
    uses = [
        (hf.ValueStateDescriptor("s", type_), lambda state: state.update(value), lambda state: state.value()),
        (hf.ValueStateDescriptor("s", type_), lambda state: state.update_all({"k": value}), lambda state: state.get_all(["k"])[0]),
        (hf.ValueStateDescriptor("s", type_, ttl=ttl), lambda state: state.update(value), lambda state: state.value()),
        (hf.ListStateDescriptor("s", type_), lambda state: state.add(value), lambda state: state.get()[0]),
        (hf.MapStateDescriptor("s", type_), lambda state: state.put("a", value), lambda state: state.get("a")),
        (hf.ReducingStateDescriptor("s", type_, reduce=max), lambda state: state.add(value), lambda state: state.get()),
    ]
    for descriptor, use, read in uses:
        state, hand, table, _ = opened(descriptor)
        hand("k")
        table.hand({"k": table.entries["k"]})
        if kept is None:
            with pytest.raises(StateError, match=f"'s' has the type {type_.__name__}, (and cannot keep|so the .* would come back)"):
                use(state)
        else:
            use(state)
            assert exactly(read(state), kept)


# Defaults


@pytest.mark.parametrize("type_,default,first", [
    (list, [], []), (list, list, []), (dict, {"a": []}, {"a": []}), (Cart, Cart(), Cart()), (Cart, Cart, Cart()), (None, collections.Counter, collections.Counter()),
    (Order, Order(), Order()), (dict[int, list[int]], {7: []}, {7: []}),
])
def test_default_is_not_shared(type_, default, first):
    for ttl in (None, hf.StateTtlConfig(timedelta(hours=1))):
        state, hand, table, _ = opened(hf.ValueStateDescriptor("s", type_, default=default, ttl=ttl))
        hand("a")
        one = state.value()
        assert exactly(one, first)
        spoil(one)
        assert exactly(state.value(), first)
        hand("b")
        table.hand({key: table.entries[key] for key in "ab"})
        two, three = state.get_all(["a", "b"])
        spoil(two)
        assert exactly(three, first)


def spoil(value):
    for part in (value, *(value.values() if isinstance(value, dict) else ()), getattr(value, "lines", ()), getattr(value, "items", ())):
        if isinstance(part, list):
            part.append(1)
        elif isinstance(part, dict):
            part["b"] = 1


def test_default_may_be_what_no_state_has():
    nothing = object()
    for type_, default in ((str, -1), (int, nothing), (dict, nothing), (float, 0), (tuple, ())):
        state, hand, _, _ = opened(hf.ValueStateDescriptor("s", type_, default=default))
        hand("k")
        assert state.value() is default or state.value() == default == ()
    with pytest.raises(JobProgramError, match="state 's' cannot keep this list.*that value is the state's default"):
        opened(hf.ValueStateDescriptor("s", list, default=[threading.Lock()]))
    for default in (Line, Color, lambda key: [key]):  # found when the program starts, and not at the first record
        with pytest.raises(JobProgramError, match=r"state 's': default= is called with \(\): missing a required argument"):
            opened(hf.ValueStateDescriptor("s", default=default))


def test_accumulator_is_not_shared():
    class All(hf.AggregateFunction):
        nothing = []

        def create_accumulator(self):
            return self.nothing

        def add(self, value, accumulator):
            accumulator.append(value)
            return accumulator

        def get_result(self, accumulator):
            return accumulator

    for type_ in (list, list[int]):
        state, hand, _, _ = opened(hf.AggregatingStateDescriptor("s", type_, aggregate=All()))
        for key in "ab":
            hand(key)
            state.add(1)
            assert state.get() == [1]

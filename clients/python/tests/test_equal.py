"""Keys and values arrive equal, with their class and content, or their record fails."""

import dataclasses
import enum
import itertools
import re
import threading
from decimal import Decimal

import pytest
from chains import edge, keys_of, put_out
from test_failures import tolerant
from test_task import counter

import holdfast as hf
from holdfast.engine.edgecodec.crossing import Pickled
from holdfast.testing import StreamTest


class Color(str, enum.Enum):
    RED = "red"


class Level(enum.IntEnum):
    HIGH = 3


class Shape(enum.Enum):
    ROUND = 1


class Name(str):
    pass


@dataclasses.dataclass
class Order:
    lines: list


class Keys(hf.KeyedProcessFunction):
    def process_element(self, value, ctx):
        ctx.timer_service().register_event_time_timer(1)
        yield ctx.get_current_key()

    def on_timer(self, timestamp, ctx):
        yield ctx.get_current_key()


@pytest.mark.parametrize("key, key_type", [
    (Color.RED, Color), (Level.HIGH, Level), (Name("n"), Name), (("a", Shape.ROUND), tuple[str, Shape]), (1.5, float), ("a", str),
])
def test_a_key_of_a_declared_type_keeps_its_class(key, key_type):
    test = StreamTest(lambda values: values.key_by(lambda value: value, key_type=key_type).process(Keys()))
    test.send(key)
    test.restart()
    test.end()
    assert [(type(seen), seen) for seen in test.output()] == [(type(key), key)] * 2


def test_a_key_that_loses_its_class_is_named_once(caplog):
    StreamTest(lambda values: values.key_by(lambda value: value).process(Keys())).send(Level.HIGH, Level.HIGH)
    assert caplog.text.count("key_by(..., key_type=Level) keeps its class") == 1


@pytest.mark.parametrize("key_type, values, good, bad", [
    (None, ["17", "a", "a"], ["a=1", "a=2"], [b"17"]), (str, ["17", "18", "a"], ["a=1"], [b"17", b"18"]),
])
def test_one_odd_record_does_not_decide_the_type_of_all_keys(key_type, values, good, bad):
    job = tolerant(lambda stream, _: stream.key_by(lambda v: int(v) if v.isdecimal() else v, key_type).flat_map(counter).print())
    assert job.begin(*values).go() == (3, good)
    assert [letter.value for letter in job.letters.rows] == bad
    assert b"key_type=" in dict(job.letters.rows[0].headers)["__holdfast.errors.message"]


def test_key_types_that_cannot_be_are_refused():
    with pytest.raises(hf.JobProgramError, match="list cannot be the type of keys"):
        StreamTest(lambda values: values.key_by(list, key_type=list).map(str))
    with pytest.raises(hf.JobProgramError, match="keys of one type"):
        StreamTest(lambda a, b: a.key_by(str, str).interval_join(b.key_by(len, int)).between(0, 1).process(max))


def test_a_value_keeps_the_key_by_which_it_was_sent(run, caplog):
    numbers = itertools.count()

    def build(env, source, results):
        spread = env.from_source(source).key_by(lambda word: (word, next(numbers)))
        spread.process(lambda word, ctx: [ctx.get_current_key()], uid="keys").map(results.put).print()

    running = run(build, "a", "b")
    moved = put_out(running.assign("source", outputs=[edge(3, "keys", "source")]), 2)
    assert keys_of(moved) == [b'["a",0]', b'["b",1]']
    running.assign("keys", inputs=[edge(3, "keys", "source")]).send(input=dict(input_seq=1, edge_id=3, batch=moved))
    running.put_out(("a", 0), ("b", 1))
    assert "keys: the function of key_by gave one value two different keys" in caplog.text


@pytest.mark.parametrize("word", ["b", "é", ""])
def test_text_keys_are_mostly_taken_from_the_batch(run, word):
    asked = []

    def build(env, source, results):
        keyed = env.from_source(source).key_by(lambda text: (asked.append(text), text[1:])[1])
        keyed.process(lambda text, ctx: [(text, ctx.get_current_key())], uid="keys").map(results.put).print()

    running = run(build, "-a", f"-{word}")
    moved = put_out(running.assign("source", outputs=[edge(3, "keys", "source")]), 2)
    stream = running.assign("keys", inputs=[edge(3, "keys", "source")])
    asked.clear()
    for seq in range(1, 11):
        stream.send(input=dict(input_seq=seq, edge_id=3, batch=moved))
        running.put_out(("-a", "a"), (f"-{word}", word))
    assert len(asked) == (4 if word.isascii() else 20)


def with_note():
    order = Order([])
    order.note = "urgent"
    return order


@dataclasses.dataclass
class Tally:
    name: str

    def __post_init__(self):
        self.count = 0


def counted():
    tally = Tally("a")
    tally.count += 1
    return tally


class Name(str):
    """Would come back as a plain str."""


def keep_in_state(type_, value):
    keep = hf.stateful(kept=hf.ValueStateDescriptor("kept", type_))(lambda _, kept: kept.update(value))
    StreamTest(lambda values: values.key_by(str).map(keep)).send("k")


@pytest.mark.parametrize("type_, value, told", [
    (float, Decimal("0.1"), "the Decimal Decimal('0.1') would come back as 0.1"), (float, 2**53 + 1, "the int 9007199254740993 would"),
    (int, Level.HIGH, "declare the type Level"), (bool, 5, "the int 5 would come back as True"),
    (Order, with_note(), "Order.note is not a field of its class"), (list[Order], [with_note()], "Order.note is not a field"),
    (Tally, counted(), "Tally.count is not a field"), (Tally, Tally(Name("a")), "a Name would come back as str"),
    (list[int], [Level.HIGH], "a Level would come back as int"),
])
def test_a_value_that_a_state_would_change_fails(type_, value, told):
    with pytest.raises(Exception, match=re.escape(told)):
        keep_in_state(type_, value)


@pytest.mark.parametrize("type_, value", [(float, 3), (Order, Order([1])), (Tally, Tally("a"))])
def test_a_value_that_comes_back_equal_is_kept(type_, value):
    keep_in_state(type_, value)


def test_the_field_that_cannot_go_to_another_subtask_is_named():
    with pytest.raises(TypeError, match=r"a Order cannot be pickled, because of its field \.lines\[1\]\['lock'\]"):
        Pickled("parse").hold(Order([1, {"lock": threading.Lock()}]))


@pytest.mark.parametrize("keys", [
    [-2, -1, 1, 2, 255, 256, 1000], [-2.5, -0.5, 0.5, 3.0, 1e9], [Decimal("-1"), Decimal(9), Decimal(10), Decimal(100)],
    [(1, 9), (1, 10), (2, 0), (10, 1)], ["", "a", "ab", "é"],
])
def test_a_range_of_a_map_has_the_keys_between_its_ends(keys):
    @hf.stateful(entries=hf.MapStateDescriptor("entries", str, key_type=type(keys[0])))
    def ranges(value, entries):
        entries.put_all(dict.fromkeys(reversed(keys), value))
        return [[key for key, _ in entries.between(first, end)] for first in keys for end in keys]

    test = StreamTest(lambda values: values.key_by(str).map(ranges))
    test.send("a")
    assert test.output() == [[[key for key in keys if first <= key < end] for first in keys for end in keys]]

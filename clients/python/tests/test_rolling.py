"""Rolling aggregates of keyed streams, and the names of operators, as PyFlink has them."""

import dataclasses
import operator
from typing import NamedTuple

import pytest

import holdfast as hf
from holdfast.testing import StreamTest

SALES = [("a", 3, "first"), ("b", 9, "other"), ("a", 1, "second"), ("a", 5, "third"), ("a", 5, "fourth")]
WANTED = {
    "sum": [(3, "first"), (4, "first"), (9, "first"), (14, "first")],
    "min": [(3, "first"), (1, "first"), (1, "first"), (1, "first")],
    "max": [(3, "first"), (3, "first"), (5, "first"), (5, "first")],
    "min_by": [(3, "first"), (1, "second"), (1, "second"), (1, "second")],
    "max_by": [(3, "first"), (3, "first"), (5, "third"), (5, "third")],
}


class Row(NamedTuple):
    key: str
    n: int
    note: str


@dataclasses.dataclass(frozen=True)
class Sale:
    key: str
    n: int
    note: str


@pytest.mark.parametrize("name", WANTED)
@pytest.mark.parametrize("make, key, position, type_", [
    (lambda *f: f, operator.itemgetter(0), 1, None), (lambda *f: list(f), operator.itemgetter(0), 1, None),
    (lambda *f: dict(zip(Row._fields, f)), operator.itemgetter("key"), "n", None),
    (Row, operator.itemgetter(0), "n", Row), (Sale, operator.attrgetter("key"), "n", Sale),
], ids=["tuple", "list", "dict", "NamedTuple", "dataclass"])
def test_each_value_gives_the_result_of_its_key_so_far(name, make, key, position, type_):
    test = StreamTest(lambda sales: getattr(sales.returns(type_).key_by(key), name)(position))
    for sale in SALES:
        test.send(make(*sale))
        test.restart()
    first, *others = [make("a", *fields) for fields in WANTED[name]]
    assert test.output() == [first, make(*SALES[1]), *others]


def test_reduce_and_plain_numbers():
    class Product(hf.ReduceFunction):
        def reduce(self, a, b):
            return a * b

    test = StreamTest(lambda numbers: (numbers.key_by(lambda n: n % 2).reduce(Product()), numbers.key_by(lambda n: n % 2).sum()))
    test.send(3, 2, 5, 4)
    assert (test.output(), test.output(1)) == ([3, 2, 15, 8], [3, 2, 8, 6])


def test_what_cannot_be_aggregated_is_explained():
    with pytest.raises(hf.JobProgramError, match="index or the name of a field"):
        StreamTest(lambda values: values.key_by(str).sum(len))
    with pytest.raises(hf.StateError, match=r"write returns\(Row\)"):
        StreamTest(lambda rows: rows.key_by(lambda row: row.key).sum("n")).send(Row(*SALES[0]))


def test_a_name_is_shown_and_leaves_the_uid_alone():
    env, tag = hf.StreamExecutionEnvironment(), hf.OutputTag("odd")
    words = env.from_source(hf.KafkaSource("t", {"bootstrap.servers": "localhost:1"})).name("Words")
    words.process(lambda word, ctx: [word], uid="split").name("Split").get_side_output(tag).print().name("Odd ones")
    assert [(one.uid, one.name) for one in env.job_spec("j").operators] == [("source", "Words"), ("split", "Split"), ("split-print", "Odd ones")]

"""Tables of joins that have their own keys."""

from collections.abc import Iterator
from dataclasses import asdict, dataclass
from typing import NamedTuple

import pytest

import holdfast as hf
from holdfast.engine.chain.streamtypes import result_of_join, table_row
from holdfast.engine.chain.timekeeper import ALL_COVERED
from holdfast.engine.window.arrivals import Arrivals, due_places
from holdfast.testing import StreamTest


class Plane(NamedTuple):
    number: str
    model: str


@dataclass
class Airline:
    name: str
    code: str


def joined(table, rows, **options):
    test = StreamTest(lambda keys, rows: keys.key_by(str).join_table(table(rows), lambda key, row: [row], "left", **options))
    test.send(*rows, at=1, to="rows")
    test.restart()
    test.send("k", at=2, to="keys")
    test.end()
    return [row for row, in test.output()]


@pytest.mark.parametrize("as_of", [False, True])
@pytest.mark.parametrize("key, row, row_type", [
    (lambda plane: plane.number, Plane("k", "E145"), Plane), (lambda plane: plane.model, Plane("N1", "k"), Plane),
    (lambda airline: airline.code, Airline("United", "k"), Airline), (lambda row: row["id"], {"id": "k", "n": 1}, None),
    (lambda row: row[1], ("a", "k"), None), (lambda row: row[0], ("k", 1, 2), None),
])
def test_a_keyed_table_has_whole_rows_under_its_keys(key, row, row_type, as_of):
    assert joined(lambda rows: rows.key_by(key), [row], row_type=row_type, as_of=as_of) == [row]


def test_a_keyed_table_has_the_type_of_its_stream():
    row = Airline("United", "k")
    assert joined(lambda rows: rows.map(lambda same: same).returns(Airline).key_by(lambda airline: airline.code), [row]) == [row]


@pytest.mark.parametrize("rows, want", [([("k", 7)], 7), ([("k", 7), ("k", None)], None)])
def test_pairs_that_begin_with_their_key_stay_pairs(rows, want):
    assert joined(lambda pairs: pairs.key_by(lambda pair: pair[0]), rows) == [want]


@pytest.mark.parametrize("as_of", [False, True])
def test_a_row_of_an_unknown_class_names_the_remedy(as_of):
    with pytest.raises(hf.StateError, match="row_type=Airline"):
        joined(lambda rows: rows.key_by(lambda airline: airline.code), [Airline("United", "k")], as_of=as_of)


def pair_of(airline: Airline) -> tuple[str, Airline]:
    return airline.code, airline


def renamed(airline: Airline) -> Airline:
    return Airline(airline.name.upper(), airline.code)


def test_the_annotation_of_a_map_gives_the_type_of_the_rows():
    assert joined(lambda rows: rows.map(pair_of), [Airline("United", "k")]) == [Airline("United", "k")]


@pytest.mark.parametrize("as_of", [False, True])
def test_the_annotation_of_the_join_gives_the_type_of_the_rows(as_of):
    def name_of(key: str, airline: Airline | None) -> str:
        return airline.name

    test = StreamTest(lambda keys, rows: keys.key_by(str).join_table(rows.map(lambda a: (a.code, a)), name_of, as_of=as_of))
    test.send(Airline("United", "k"), at=1, to="rows")
    test.restart()
    test.send("k", at=2, to="keys")
    test.end()
    assert test.output() == ["United"]


def test_the_annotation_of_a_map_gives_the_type_of_what_a_window_keeps():
    def last(rows):
        return rows.map(renamed).filter(bool).key_by(lambda a: a.code).count_window(2).reduce(lambda a, b: b, lambda k, w, all: all)

    test = StreamTest(last)
    test.send(Airline("a", "k"))
    test.restart()
    test.send(Airline("b", "k"))
    assert test.output() == [Airline("B", "k")]


@pytest.mark.parametrize("use", [
    lambda keyed: keyed.max_by("nmae"), lambda keyed: keyed.window(hf.TumblingEventTimeWindows.of(9)).top(1, hf.ascending("nmae")),
])
def test_a_misspelt_field_is_found_when_the_job_is_built(use):
    rows = hf.StreamExecutionEnvironment().from_collection([Airline("a", "k")], Airline)
    with pytest.raises(hf.JobProgramError, match="'nmae', which Airline does not have; did you mean 'name'"):
        use(rows.map(renamed).key_by(lambda airline: airline.code))


def test_annotations_do_not_change_how_plain_rows_are_stored():
    assert table_row(None, hf.Change[dict], None, False) is None
    assert table_row(None, tuple[str, dict], None, False) is None


def annotated_airline(code: str, name: str) -> Airline | None:
    return Airline(name, code) if name else None


def yielded_airlines(code: str, name: str) -> Iterator[Airline]:
    yield Airline(name, code)


@pytest.mark.parametrize("function", [annotated_airline, yielded_airlines, lambda code, name: Airline(name.strip(), code=code)])
def test_the_result_of_a_join_is_a_table_without_a_declared_type(function):
    def table(pairs):
        airlines = pairs.map(lambda pair: pair[0]).key_by(str).join_table(pairs, function, uid="first")
        return airlines.key_by(lambda airline: airline.code)

    assert joined(table, [("k", "United")]) == [Airline("United", "k")]


@pytest.mark.parametrize("function", [
    lambda a, b: asdict(Airline(a, b)), lambda a, b: Plane(a, b)._asdict(), lambda a, b: Plane(a, b)[0], lambda a, b: Plane,
    lambda a, b: Plane._fields.index(a), lambda a, b: Airline(a, b) if a else dict(b), lambda a, b: (Airline(a, b), a),
])
def test_a_function_that_only_uses_a_class_has_no_known_result(function):
    assert result_of_join(function) is None


def airline_of(code: str) -> Airline:
    return Airline("United", code)


def test_a_join_that_waits_stores_values_whose_class_is_only_annotated():
    def build(codes, rows):
        airlines = codes.map(airline_of).key_by(lambda airline: airline.code)
        return airlines.join_table(rows, lambda airline, row: f"{airline.name} {row}", wait_for_table=True)

    test = StreamTest(build)
    test.send("k", "other", at=2, to="codes")
    test.send(("k", 7), at=1, to="rows")
    test.restart()
    test.end()
    assert test.output() == ["United 7"]


def test_an_as_of_join_refuses_to_wait_for_its_table():
    with pytest.raises(hf.JobProgramError, match="remove wait_for_table"):
        joined(lambda rows: rows, [("k", 7)], as_of=True, wait_for_table=True)


@pytest.mark.parametrize("first", [5, 2**31 - 1, 2**32 + 5])
def test_the_values_of_covered_checkpoints_are_due_in_their_order(first):
    arrivals = Arrivals()
    early, late = (9, 2**63 + arrivals.next(first)), (3, arrivals.next(first))
    second, third = (2, arrivals.next(first + 1)), (1, arrivals.next(first + 2))
    for covered, count in {first: 2, first + 1: 3, first + 2**32: 2, ALL_COVERED: 4}.items():
        assert due_places([third, second, late, early], first, covered) == [early, late, second, third][:count]

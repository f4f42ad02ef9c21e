"""A query finds the class of the rows that the functions before it make."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import Any

import pytest

import holdfast as hf
from holdfast.errors import JobProgramError


@dataclass
class Reading:
    celsius: float


@dataclass
class Converted:
    fahrenheit: float


def convert(reading):  # type: ignore[no-untyped-def]
    degrees = reading.celsius * 1.8 + 32
    return Converted(degrees)


def each(reading: Reading) -> Iterator[Converted]:
    yield convert(reading)


class Convert(hf.MapFunction):
    def map(self, value: Reading) -> Converted:
        return next(each(value))


def input_of(steps: Callable[[hf.DataStream], hf.DataStream]) -> Any:
    env = hf.StreamExecutionEnvironment()
    results = env.sql("TABLE readings", readings=steps(env.from_collection([Reading(20)])))
    return results._node.inputs[0].node.inputs[0].node


@pytest.mark.parametrize("steps, column", [
    (lambda stream: stream.map(convert), "fahrenheit"),
    (lambda stream: stream.map(Convert()), "fahrenheit"),
    (lambda stream: stream.map(lambda r: Converted(r.celsius)).filter(bool), "fahrenheit"),
    (lambda stream: stream.flat_map(each), "fahrenheit"),
    (lambda stream: stream.flat_map(lambda r: [Converted(n) for n in range(2)]), "fahrenheit"),
    (lambda stream: stream.map(lambda r: replace(r, celsius=0)), "celsius"),
])
def test_the_class_is_found(steps: Any, column: str) -> None:
    assert column in input_of(steps).elsewhere.built_in.properties["columns"]


def test_dicts_need_a_class() -> None:
    with pytest.raises(JobProgramError, match="needs the class of its rows"):
        input_of(lambda stream: stream.map(lambda r: {"kelvin": r.celsius + 273}))


def test_a_value_of_another_class_is_refused() -> None:
    crossing = input_of(lambda stream: stream.map(lambda r: convert(r))).inputs[0].crossing
    assert b"celsius" in crossing.hold_all([Reading(1)])[0]
    with pytest.raises(JobProgramError, match="expected Reading, but got Converted"):
        crossing.hold_all([Converted(1)])

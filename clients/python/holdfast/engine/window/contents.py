"""What windows hold: accumulators, single values if a function needs them, and provisional inputs."""

from __future__ import annotations

import pickle
from functools import reduce
from typing import Any

from holdfast.aggregates import ToList
from holdfast.engine.aggregate.accumulators import PARTIAL, Accumulators
from holdfast.engine.chain.operators import Operator
from holdfast.engine.provisional.inputs import Input, Inputs
from holdfast.engine.statecodec.storedclasses import unpickle
from holdfast.errors import StateError

from .plan import Plan
from .values import BothSides, Values

FARTHEST = 1 << 62  # the distance from 1970, in ms, beyond which a part cannot be stored


class Contents:
    """Adds values to the accumulators of the current key, and computes results. An empty accumulator is None. The *position* of a
    value is its timestamp, or its number in a count window."""

    def __init__(self, operator: Operator, plan: Plan, accumulators: Accumulators, by_arrival: bool) -> None:
        """Declares the states. With `by_arrival`, single values keep the order of their arrival instead of their positions."""
        self._task = operator.task
        self._plan = plan
        self._accumulators = accumulators
        self._by_arrival = by_arrival
        self._end_of_range = FARTHEST - plan.windows.span
        lists = {i: aggregate for i, aggregate in enumerate(plan.aggregates) if isinstance(aggregate, ToList)}
        self._lists = list(lists)  # the indexes of the aggregates that need single values
        self.keeps_values = bool(lists)
        self.is_list = self.keeps_values and not plan.names  # a result is just the list of the values
        if lists:
            self._values: Values | BothSides = lists[self._lists[0]].open(operator.keyed_state)
        self.inputs = Inputs(operator, plan.windows.event_time)

    def add(self, value: Any, position: int, held: Any) -> Any:
        """Adds a value to an accumulator and returns the updated accumulator."""
        if not -FARTHEST < position < self._end_of_range:
            raise ValueError(
                f"the record has the time {position}, which is outside the range of ms since 1970 that windows support"
            )
        if self._lists:
            count = held and (held[self._lists[0]] if self._plan.names else held)
            self._values.add(position, self._task.copy.arrival() if self._by_arrival or count is PARTIAL else count or 0, value)
        return self._accumulators.add(value, held)

    def encode_input(self, value: Any) -> bytes:
        """Returns the data of a provisional input: an accumulator if accumulators can be merged, and otherwise the value itself.
        """
        if self._accumulators.merges:
            return self._accumulators.codec.encode(self._accumulators.add(value, None))
        stored = self._values.encode(value) if self._lists else b""
        if self.is_list:
            return stored
        try:
            data = pickle.dumps(value, 5)
        except Exception as error:
            raise StateError(f"a result must be stored until it is final, but pickle does not take it: {error}") from error
        self._accumulators.add(value, None)  # a value that the aggregate refuses fails now, as a record
        return data

    def _decode_input(self, kept: Input) -> Any:
        return self._values.decode(kept.data) if self.is_list else unpickle(kept.data)

    def _merged_with(self, kept: Input, held: Any) -> Any:
        accumulator = self._accumulators.codec.decode(kept.data)
        return accumulator if held is None else self._accumulators.merge(held, accumulator)

    def fold(self, kept: Input, held: Any) -> Any:
        """Adds an input that has become final to an accumulator, and returns the result."""
        if self._accumulators.merges:
            return self._merged_with(kept, held)
        return self.add(self._decode_input(kept), kept.time, held)

    def result(self, parts: list[Any], start: int, end: int) -> Any:
        """Returns the aggregate of some accumulators, and of the provisional inputs in a half-open range of positions."""
        aside: list[tuple[int, Any]] = []
        if self.inputs.exist and (inputs := self.inputs.between(start, end - 1)):
            held = reduce(self._accumulators.merge, parts) if parts else None
            for kept in inputs:
                if self._accumulators.merges:
                    held = self._merged_with(kept, held)
                else:
                    aside.append((kept.time, self._decode_input(kept)))
                    held = self._accumulators.add(aside[-1][1], held)
            parts = [held]
        value = self._accumulators.whole(parts)
        if self._lists:
            values = self._values.between(start, end, self._by_arrival, aside)
            if not self._plan.names:
                return values
            for i in self._lists:
                value[i] = None if value[i] is None else values
        return value

    def discard(self, start: int, end: int) -> None:
        """Removes the single values in a half-open range of positions. Call it when their part is removed."""
        if self._lists:
            self._values.remove(start, end)

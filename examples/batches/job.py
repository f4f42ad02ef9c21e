"""Collects each warehouse's parcels into loads. A load leaves when it has 3 parcels, or 30 seconds after its first parcel."""
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import timedelta

import holdfast as hf

SIZE, WAIT = 3, timedelta(seconds=30)
END_OF_INPUT = 2**63 - 1  # the last watermark


@dataclass
class Parcel:
    id: str
    warehouse: str


def close(warehouse: str, load: hf.ListState[str], count: hf.ValueState[int], due: hf.Timer, end: hf.Timer) -> Iterator[str]:
    yield f"{warehouse}: {' '.join(load.get())}"
    for state in load, count, due, end:
        state.clear()


@hf.stateful(
    load=hf.ListStateDescriptor("load", str),
    count=hf.ValueStateDescriptor("count", int),
    due=hf.ProcessingTimeTimer("due", close),
    end=hf.EventTimeTimer("end", close),
)
def collect(parcel: Parcel, load: hf.ListState[str], count: hf.ValueState[int], due: hf.Timer, end: hf.Timer) -> Iterator[str]:
    size = (count.value() or 0) + 1
    count.update(size)
    load.add(parcel.id)
    if size >= SIZE:
        yield from close(parcel.warehouse, load, count, due, end)
    elif size == 1:
        due.set(WAIT)
        end.set(END_OF_INPUT)


env = hf.StreamExecutionEnvironment()
parcels = env.from_source(hf.FileSource("parcels.csv", hf.Csv()), Parcel, uid="parcels")
parcels.key_by(lambda parcel: parcel.warehouse).flat_map(collect, uid="loads").print()
env.execute("batches")

"""bench_joins.py [RECORDS] [JOIN...] - what a record costs each join when its three keys hold ten times as much.

Each join is a backfill from two files whose rows are in random order of time, so its keys hold the whole input. It runs with
RECORDS left values (30,000 by default) and with ten times as many, and a quarter as many right values. The figure is the
processor time of all processes, less that of a run with a few records. The exit status is 1 if a record of the larger input costs
more than 1.5 times as much, or if the number of results is wrong. `holdfast` and `holdfastd` must be in PATH.

A run that ends before its first flush never pays for the state on the node, so a much smaller input overstates the growth."""

import os
import random
import resource
import subprocess
import sys
import tempfile
from bisect import bisect_left, bisect_right
from collections import Counter
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from itertools import accumulate, pairwise
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent))

import holdfast as hf

JOINS = "interval", "left-interval", "table", "as-of", "window", "session"
KEYS, START = "xyz", datetime(2024, 1, 1, tzinfo=timezone.utc)
GAP, INTERVAL = 10, 100  # ms between two left values on average, and up to a partner
WINDOW, SESSION_GAP = 100, 30  # ms
FEW, MOST_GROWTH = 100, 1.5

Rows = list[tuple[str, int]]
"""Keys, and times in ms after START."""


@dataclass
class Event:
    key: str
    number: int
    time: datetime


def pair(left: Event, right: Event | None) -> dict[str, int | None]:
    return {"left": left.number, "right": right and right.number}


def job(join: str) -> None:
    """Runs the program that is measured."""
    env = hf.StreamExecutionEnvironment()
    left, right = (
        env.from_source(hf.FileSource(f"{side}.csv", hf.Csv(), event_time="time"), Event, uid=side).key_by(lambda row: row.key)
        for side in ("left", "right")
    )
    if join.endswith("interval"):
        pairs = left.interval_join(right, "inner" if join == "interval" else "left").between(0, INTERVAL).process(pair)
    elif join == "window":
        pairs = left.join(right).window(hf.TumblingEventTimeWindows.of(WINDOW)).apply(pair)
    elif join == "session":
        pairs = left.join(right).window(hf.EventTimeSessionWindows.with_gap(SESSION_GAP)).apply(pair)
    else:
        pairs = left.join_table(right, pair, how="left", as_of=join == "as-of")
    pairs.sink_to(hf.FileSink("pairs", hf.Json()))
    env.execute(join)


def write(path: Path, count: int, span: int) -> Rows:
    """Writes rows with random keys and times, and returns them."""
    rng = random.Random(path.name)
    rows = [(rng.choice(KEYS), rng.randrange(span)) for _ in range(count)]
    lines = (f"{key},{number},{(START + timedelta(milliseconds=time)).isoformat()}\n" for number, (key, time) in enumerate(rows))
    path.write_text("key,number,time\n" + "".join(lines))
    return rows


def window_numbers(join: str, rows: Rows) -> dict[tuple[str, int], tuple[str, int]]:
    """Returns the key and the number of each row's window."""
    if join == "window":
        return {(key, time): (key, time // WINDOW) for key, time in rows}
    ordered = sorted(rows)
    numbers = accumulate((after[1] - before[1] > SESSION_GAP for before, after in pairwise(ordered)), initial=0)
    return {row: (row[0], number) for row, number in zip(ordered, numbers)}


def expected_results(join: str, left: Rows, right: Rows) -> int:
    if join in ("window", "session"):
        windows = window_numbers(join, left + right)
        partners_in = Counter(windows[row] for row in right)
        return sum(partners_in[windows[row]] for row in left)
    if not join.endswith("interval"):
        return len(left)
    right = sorted(right)
    partners = (bisect_right(right, (key, time + INTERVAL)) - bisect_left(right, (key, time)) for key, time in left)
    return sum(max(count, join == "left-interval") for count in partners)


def seconds(join: str, records: int) -> float:
    """Runs a join on a cluster of its own, and returns the processor time."""
    with tempfile.TemporaryDirectory() as directory:
        work, span = Path(directory), records * GAP
        wanted = expected_results(join, write(work / "left.csv", records, span), write(work / "right.csv", records // 4, span))
        command = ["holdfast", "run", "--local", "--fresh", "--", sys.executable, str(Path(__file__).resolve())]
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        run = subprocess.run(command, cwd=work, env=os.environ | {"BENCH_JOIN": join}, capture_output=True, text=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        found = sum(path.read_bytes().count(b"\n") for path in work.glob("pairs/[!_.]*"))
    if run.returncode or found != wanted:
        sys.exit(f"{run.stdout}{run.stderr}{join}: expected {wanted} results, got {found}")
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def main() -> None:
    records, growths = int(sys.argv[1]) if sys.argv[1:] else 30_000, []
    start = seconds("table", FEW)
    for join in sys.argv[2:] or JOINS:
        small, large = ((seconds(join, count) - start) / (count + count // 4) * 1e6 for count in (records, 10 * records))
        growths.append(large / small)
        print(f"{join:14} {small:4.0f} µs a record, {large:4.0f} µs at ten times the input: {growths[-1]:.2f} times", flush=True)
    sys.exit(max(growths) > MOST_GROWTH)


if __name__ == "__main__":
    if "BENCH_JOIN" in os.environ:
        job(os.environ["BENCH_JOIN"])
    else:
        main()

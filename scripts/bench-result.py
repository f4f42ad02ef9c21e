#!/usr/bin/env python3
"""Keeps the results of scripts/bench-figures.sh.

bench-result.py begin DIR          notes the machine and the commit from the standard input, and fails if DIR is of another machine
bench-result.py collect DIR/SUITE  joins the parts in that directory into DIR/SUITE.json
"""
import json
import pathlib
import re
import sys
from typing import Any


def begin(results: pathlib.Path) -> None:
    path = results / "origin"
    origin = json.load(sys.stdin)
    if path.exists():
        before = json.loads(path.read_text())
        for key in "cpu", "cores", "os", "disk":
            if before["machine"][key] != origin["machine"][key]:
                sys.exit(f"{results} was measured with {key} {before['machine'][key]}, not {origin['machine'][key]}; remove it to start again")
    path.write_text(json.dumps(origin))


def benchmarks(output: str) -> dict[str, dict[str, float]]:
    """Returns the metrics in the output of `go test -bench`, by benchmark and unit."""
    found = {}
    for name, metrics in re.findall(r"^Benchmark(\S+?)(?:-\d+)?[ \t]+\d+[ \t]+\S+ ns/op(.*)", output, re.MULTILINE):
        found[name] = {unit: float(value) for value, unit in re.findall(r"(\S+) (\S+)", metrics)}
    if not found:
        sys.exit("expected results of benchmarks in the output of go test, found none")
    return found


def collect(parts: pathlib.Path) -> None:
    result: dict[str, Any] = json.loads((parts.parent / "origin").read_text())
    for path in sorted(parts.glob("*.json")):
        part = json.loads(path.read_text())
        if "results" in result:  # each turn of large state is a part
            result["results"] += part["results"]
        else:
            result |= part
    if (output := parts / "benchmarks.txt").exists():
        result["benchmarks"] = benchmarks(output.read_text(errors="replace"))
    unfinished = parts / "unfinished"
    unfinished.write_text(json.dumps(result, indent=1) + "\n")
    unfinished.rename(parts.with_suffix(".json"))


if __name__ == "__main__":
    commands = {"begin": begin, "collect": collect}
    if len(sys.argv) != 3 or sys.argv[1] not in commands:
        sys.exit(__doc__)
    commands[sys.argv[1]](pathlib.Path(sys.argv[2]))

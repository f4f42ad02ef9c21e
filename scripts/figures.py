#!/usr/bin/env python3
"""figures.py [--check] - writes the tables of docs/performance.md and of README.md from the raw results in docs/figures.

docs/figures/NAME.json is what `scripts/bench-figures.sh NAME` printed, with the machine and its load. table.json has the
rows of each section: what the figure is, the NAME, where it stands in that file, and its unit. Rows whose file is missing
are left out. The table of many jobs has a column for each number of them. flink.json, python.json and connectors.json are
reports of integration/nexmark, and have tables of their own. --check changes nothing, and fails if a page
does not match the files.
"""
import json
import pathlib
import re
import statistics
import sys
from typing import Any

DOCS = pathlib.Path(__file__).resolve().parent.parent / "docs"
FIGURES = DOCS / "figures"
NAMES = {
    "go": "Go",
    "java": "Java",
    "python": "Python",
    "flink": "Flink",
    "quix": "Quix Streams",
    "bytewax": "Bytewax",
    "pathway": "Pathway",
}
# Where the state of a row is. Each has its own mean, because Flink is several times faster on the heap.
BACKENDS = "on the heap", "on `rocksdb`"
# Flink's program for this query does more work than Holdfast's, so its ratio is in no mean.
UNEQUAL_QUERY = "table"


def result(name: str) -> Any:
    """A raw result, or None if it has not been measured."""
    path = FIGURES / f"{name}.json"
    return json.loads(path.read_text()) if path.exists() else None


def find(value: Any, path: str) -> Any:
    """The part of a result at a path such as rows[peer=job,keys=1].per_second."""
    for step in re.findall(r"[^.\[\]]+=[^\]]+|[^.\[\]]+", path):
        if "=" in step:
            wanted = dict(pair.split("=") for pair in step.split(","))
            rows = [row for row in value if all(str(row.get(k, "")) == v for k, v in wanted.items())]
            if len(rows) != 1:
                raise KeyError(f"{len(rows)} rows with {step}")
            value = rows[0]
        else:
            value = value[step]
    return value


def number(value: float) -> str:
    """Two digits: 3.1 million, 580,000, 20, 1.0, 0.88."""
    rounded = float(f"{value:.2g}")
    if rounded >= 1e6:
        return f"{number(rounded / 1e6)} million"
    return f"{rounded:,.0f}" if rounded >= 10 else f"{rounded:#.2g}"


def cell(value: Any, unit: str) -> str:
    """A figure with its unit, and the least and the most of several rounds."""
    unit = "" if unit == "ratio" else " " + unit
    if not isinstance(value, dict):
        return number(value) + unit
    text = number(value["median"]) + unit
    if value["rounds"] > 1:
        text += f" ({number(value['min'])} to {number(value['max'])})"
    return text


def machines(results: dict[str, Any]) -> str:
    """The machine, which must be the same for all results, and its load."""
    described = {
        f"{m['cores']} cores ({m['cpu']}, {m['os']}), {m['memory_bytes'] / 2**30:.3g} GiB of memory, {m['disk']}"
        for m in (r["machine"] for r in results.values())
    }
    if len(described) != 1:
        raise SystemExit(f"docs/figures has results of different machines: {'; '.join(sorted(described))}")
    loads = [r["machine"]["load"] for r in results.values() if "load" in r["machine"]]
    return f"Machine: {described.pop()}; load average before the runs {min(loads):.1f} to {max(loads):.1f}."


def table() -> str:
    sections = json.loads((FIGURES / "table.json").read_text())
    names = {row[1] for section in sections for row in section["rows"]}
    results = {n: r for n in names if (r := result(n))}
    lines = [machines(results), "", "| | median (least to most) | raw result |", "|---|---|---|"]
    for section in sections:
        rows = [row for row in section["rows"] if row[1] in results]
        lines += [f"| **{section['title']}** | | |"] if rows else []
        for what, name, path, unit in rows:
            lines.append(f"| {what} | {cell(find(results[name], path), unit)} | [{name}](figures/{name}.json) |")
    return "\n".join(lines)


def jobs() -> str:
    """What many jobs cost, by their number."""
    rows = result("jobs")["rows"]
    figures = {
        "mean time of a checkpoint": lambda r: cell(r["checkpoint_mean_ms"], "ms"),
        "one more job works after": lambda r: cell(r["one_more_job_ms"], "ms"),
        "all jobs, started together, work after": lambda r: cell(r["all_work_ms"], "ms"),
        "CPU time of all three nodes, in cores": lambda r: number(r["nodes_cores"]),
        "streams on the node with the most": lambda r: f"{100 * r['most_streams_ratio']:.0f} %",
        "memory of the largest node": lambda r: f"{r['resident_bytes'] / 2**20:.0f} MiB",
    }
    lines = ["| jobs | " + " | ".join(f"{row['jobs']:,}" for row in rows) + " |", "|---|" + "---|" * len(rows)]
    return "\n".join(lines + ["| " + " | ".join([what, *map(of, rows)]) + " |" for what, of in figures.items()])


def markdown(head: list[str], rows: list[list[str]]) -> str:
    return "\n".join(["| " + " | ".join(head) + " |", "|" + "---|" * len(head), *("| " + " | ".join(row) + " |" for row in rows)])


def ratios(report: Any, system: str, peer: str) -> list[Any]:
    return [r for r in report["ratios"] or [] if (r["system"], r["peer"]) == (system, peer)]


def against(report: Any, system: str, peer: str) -> dict[str, float]:
    """The median ratio of a system against a peer in each row, in events per core-second."""
    return {r["row"]: r["per_core_second"]["median"] for r in ratios(report, system, peer)}


def rates(report: Any, system: str) -> dict[str, float]:
    """The median events per core-second of a system in each row."""
    return {r["row"]: r["per_core_second"]["median"] for r in report["rows"] if r["system"] == system}


def by_row(columns: dict[str, dict[str, float]]) -> str:
    """A table with a line for each row of the benchmark."""
    rows = dict.fromkeys(row for column in columns.values() for row in column)
    return markdown(["row", *columns], [[row, *(number(c[row]) if row in c else "" for c in columns.values())] for row in rows])


def quoted(column: dict[str, float]) -> dict[str, float]:
    """A column whose rows are named in backquotes."""
    return {f"`{row}`": value for row, value in column.items()}


def on(backend: str, column: dict[str, float]) -> dict[str, float]:
    """The rows of the comparison with Flink that count for one of BACKENDS."""
    chosen = {}
    for row, value in column.items():
        query, *settings = row.split(":")
        if query != UNEQUAL_QUERY and ("rocksdb" in settings) == ("rocksdb" in backend):
            chosen[row] = value
    return chosen


def provenance(name: str) -> str:
    """Where and when a report of the auction events was measured."""
    report = result(name)
    rounds = min(r["per_core_second"]["rounds"] for r in report["rows"])
    text = (
        f"{machines({name: report})} Commit {report['commit']}, {'one round' if rounds == 1 else f'median of {rounds} rounds'}. "
        f"[Raw result](figures/{name}.json)."
    )
    if failed := [f"`{t['row']}` in `{t['system']}`" for t in report.get("failed", [])]:
        text += f" These turns failed or ran out of time: {', '.join(failed)}."
    return text


def flink() -> str:
    """The headline rows in Go and Java, beside a warm Flink: a table for each backend."""
    report = result("flink")
    parts = [provenance("flink")]
    for backend in BACKENDS:
        columns = {"Flink": quoted(on(backend, rates(report, "flink")))}
        for system in "go", "java":
            ratio = on(backend, against(report, system, "flink"))
            mean = {"geometric mean": statistics.geometric_mean(ratio.values())}
            columns[NAMES[system]] = quoted(on(backend, rates(report, system)))
            columns[f"{NAMES[system]} against Flink"] = quoted(ratio) | mean
        parts += [f"With the state {backend}:", by_row(columns)]
    return "\n\n".join(parts)


PYTHON_PEERS = "quix", "bytewax", "pathway"


def python() -> str:
    """The Python client beside its peers."""
    report = result("python")
    columns = {"Holdfast": quoted(rates(report, "python"))}
    for peer in PYTHON_PEERS:
        columns[f"against {NAMES[peer]}"] = quoted(against(report, "python", peer))
    return f"{provenance('python')}\n\n{by_row(columns)}"


def connectors() -> str:
    """The rates of the connectors against those of their peers."""
    if not (report := result("connectors")):
        return ""
    links = f"[Raw result](figures/connectors.json), at commit {report['commit']}"
    for name, where in ("avro", "in the program"), ("avro-nodes", "on the nodes"):
        avro = result(name)
        report = report | {part: report[part] + avro[part] for part in ("rows", "ratios")}
        links += f"; [Avro {where}](figures/{name}.json), at commit {avro['commit']}"
    work = {
        "append": "append to PostgreSQL",
        "upsert": "upsert 100,000 keys",
        "parquet": "write Parquet in 8 partitions",
        "avro": "count Avro by key, decoded by the program",
        "avro-nodes": "count Avro by key, decoded by the nodes",
        "avro-key": "the same, decoding only the key",
        "csv": "count CSV by key",
    }

    def rate(ratio: Any, system: str) -> str:
        row = find(report, f"rows[row={ratio['row']},events={ratio['events']},system={system}]")
        files = f", {row['files']['median']:.0f} files" if "files" in row else ""
        return f"{NAMES[system]}: {number(row['per_core_second']['median'])}{files}"

    rows = [
        [title, number(r["events"] / 2), rate(r, r["system"]), rate(r, r["peer"]), *(cell(r[f], "ratio") for f in ("per_core_second", "per_second"))]
        for name, title in work.items()
        for r in report["ratios"]
        if r["row"] == name and r["peer"] in ("flink", "quix")
    ]
    head = ["work", "rows", "Holdfast, per core-second", "peer, per core-second", "ratio per core-second", "ratio per second"]
    parts = [f"{machines({'connectors': report})} {links}.", markdown(head, rows)]
    for r in ratios(report, "go", "psql"):
        parts.append(f"The append from Kafka reaches {cell(r['per_second'], 'ratio')} of the rows per second of `psql \\copy` from a CSV file.")
    return "\n\n".join(parts)


def large_state() -> str:
    """A column for each turn of the benchmark of large state."""
    if not (report := result("large-state")):
        return ""
    changes = {"program": "a killed program", "host": "a killed host", "version": "a new version", "rescale": "a rescale"}
    columns: dict[str, dict[str, str]] = {}
    for r in sorted(report["results"], key=lambda r: r["gb"]):
        cells = {f"no output after {what}": f"{number(r['pause_seconds'][c])} s" for c, what in changes.items() if c in r["pause_seconds"]}
        cells["records a second"] = number(r["records_per_second"])
        cells["records per core-second"] = number(r["records_per_core_second"])
        if r["system"] == "holdfast":
            for change, what in changes.items():
                cells[f"throughput after {what}, against before"] = number(r["records_per_second_after"][change] / r["records_per_second"])
            times = sorted(r["checkpoint_ms"])
            cells["checkpoint at equal change: median (longest)"] = f"{number(times[len(times) // 2])} ms ({number(times[-1])})"
            cells["peak memory of a node"] = f"{number(r['node_memory_bytes'] / 2**20)} MiB"
            cells["downloads for a query of one key, with empty disks"] = f"{number(r['cold_query_bytes'] / 1e6)} MB"
        columns[f"{r['system'].title()}, {r['gb']:g} GB"] = cells
    names = dict.fromkeys(name for cells in columns.values() for name in cells)
    rows = [[name, *(cells.get(name, "") for cells in columns.values())] for name in names]
    return f"{machines({'large-state': report})} [Raw result](figures/large-state.json).\n\n{markdown(['', *columns], rows)}"


def spread(values: list[float]) -> str:
    """The least and the most of the ratios of several cases."""
    return f"from {number(min(values))} to {number(max(values))} times in {len(values)} cases"


def large_state_ratios() -> str:
    """Holdfast against Flink in records per core-second, at each size of the state."""
    rate = {(r["system"], r["gb"]): r["records_per_core_second"] for r in result("large-state")["results"]}
    sizes = sorted({gb for _, gb in rate})
    return ", ".join(f"{number(rate['holdfast', gb] / rate['flink', gb])} times at {gb:g} GB" for gb in sizes)


def headline() -> str:
    """The few figures of the README."""
    rows = []
    for backend in BACKENDS:
        for system in "go", "java":
            each = list(on(backend, against(result("flink"), system, "flink")).values())
            what = f"windows, state and joins in {NAMES[system]} against a warm Flink, {backend}"
            rows.append([what, f"{number(statistics.geometric_mean(each))} times in the geometric mean, {spread(each)}"])
    rows.append(["random updates of large state in Go against Flink, on `rocksdb`", large_state_ratios()])
    peers = [against(result("python"), "python", peer) for peer in PYTHON_PEERS]
    least = [min(ratio[row] for ratio in peers if row in ratio) for row in rates(result("python"), "python")]
    rows.append(["Python against the fastest of Quix Streams, Bytewax and Pathway", spread(least)])
    each = [r["per_core_second"]["median"] for name in ("connectors", "avro", "avro-nodes") for r in ratios(result(name), "go", "flink")]
    rows.append(["PostgreSQL, Parquet, Avro and CSV in Go against a warm Flink", spread(each)])
    return markdown(["", ""], rows)


def replace(text: str, name: str, new: str) -> str:
    """Puts a new table between the comments that name it."""
    begin, end = f"<!-- {name}: written by scripts/figures.py -->", f"<!-- end of {name} -->"
    before, rest = text.split(begin)
    return before + begin + "\n" + new + "\n" + end + rest.split(end)[1]


def main() -> None:
    pages = {
        DOCS / "performance.md": {
            "flink": flink(),
            "python": python(),
            "connectors": connectors(),
            "large state": large_state(),
            "figures": table(),
            "jobs": jobs(),
        },
        DOCS.parent / "README.md": {"headline": headline()},
    }
    for page, tables in pages.items():
        text = before = page.read_text()
        for name, new in tables.items():
            text = replace(text, name, new)
        if "--check" not in sys.argv[1:]:
            page.write_text(text)
        elif text != before:
            sys.exit(f"{page.relative_to(DOCS.parent)} does not match docs/figures: run `make figures`")


if __name__ == "__main__":
    main()

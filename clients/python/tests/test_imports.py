"""Imports point one way, and every import path of a release keeps working."""

import ast
import graphlib
import importlib.util
import pickle
import subprocess
import sys
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest

import holdfast as hf
from holdfast.engine.chain.timerkeys import type_name, type_of

CLIENT = Path(__file__).resolve().parent.parent
WHEELS = CLIENT.parent.parent / "compat/programs/python"
MODULES = {".".join(path.relative_to(CLIENT).with_suffix("").parts): path for path in (CLIENT / "holdfast").rglob("*.py")}


def package_of(module: str) -> str:
    return module.rpartition(".")[0]


def layer_of(module: str) -> str:
    return package_of(module).removesuffix(".kafka")


def imported(module: str) -> Iterator[str]:
    """Yields the modules of the client that a module imports, except those of its own package that only its annotations name."""
    for statement in ast.parse(MODULES[module].read_text()).body:
        only_types = isinstance(statement, ast.If) and ast.unparse(statement.test) == "TYPE_CHECKING"
        for node in ast.walk(statement):
            if isinstance(node, ast.ImportFrom):
                base = importlib.util.resolve_name("." * node.level + (node.module or ""), package_of(module))
                names = MODULES.keys() & {base, *(f"{base}.{name.name}" for name in node.names)}
                yield from (name for name in names if not (only_types and package_of(name) == package_of(module)))


def test_imports_form_no_circle() -> None:
    modules = {module: set(imported(module)) for module in MODULES}
    assert "holdfast.engine.chain.task" in modules["holdfast.engine.slot.attempt"]
    graphlib.TopologicalSorter(modules).prepare()  # raises CycleError, which names the circle
    packages: graphlib.TopologicalSorter[str] = graphlib.TopologicalSorter()
    for module, others in modules.items():
        packages.add(layer_of(module), *set(map(layer_of, others)) - {layer_of(module), "holdfast"})
    packages.prepare()


def test_every_released_module_can_be_imported() -> None:
    files = {Path(name) for wheel in WHEELS.glob("*.whl") for name in zipfile.ZipFile(wheel).namelist()}
    names = sorted(file.stem for file in files if file.match("holdfast/[a-z]*.py"))
    assert len(names) > 100
    lines = ["from holdfast.kafka import KafkaSource"]  # before the package itself is loaded
    lines += [f"import holdfast.{name}; from holdfast import {name}; assert holdfast.{name} is {name}" for name in names]
    subprocess.run([sys.executable, "-c", "\n".join(lines)], cwd=CLIENT, check=True)


@pytest.mark.parametrize("path", [
    "changes:Change", "changes:Delete", "ranking:Ranked", "sinks:ProducerRecord", "timewindows:TimeWindow", "errors:JobError",
])
def test_classes_of_values_keep_their_stored_paths(path: str) -> None:
    kind = type_of(f"holdfast.{path}")
    assert type_name(kind) == f"holdfast.{path}"
    assert pickle.loads(pickle.dumps(kind)) is getattr(hf, kind.__name__)


def test_a_pickle_finds_a_class_that_has_moved() -> None:
    assert pickle.loads(b"choldfast.cursorsource\nPage\n.") is hf.Page

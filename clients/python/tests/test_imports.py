"""Imports point one way, and stored data finds the classes that have moved."""

import ast
import graphlib
import importlib.util
import pickle
from collections.abc import Iterator
from pathlib import Path

import pytest

import holdfast as hf
from holdfast.engine.chain.timerkeys import type_name, type_of
from holdfast.engine.edgecodec.crossing import Pickled

CLIENT = Path(__file__).resolve().parent.parent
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


@pytest.mark.parametrize("path", [
    "changes:Change", "changes:Delete", "ranking:Ranked", "timewindows:TimeWindow", "errors:JobError",
])
def test_classes_of_values_keep_their_stored_paths(path: str) -> None:
    kind = type_of(f"holdfast.{path}")
    assert type_name(kind) == f"holdfast.{path}"
    assert pickle.loads(pickle.dumps(kind)) is getattr(hf, kind.__name__)


@pytest.mark.parametrize("module, name", [("sinks", "ProducerRecord"), ("cursorsource", "Page"), ("committed", "Committed")])
def test_stored_data_finds_a_class_that_has_moved(module: str, name: str) -> None:
    stored = f"\x80\x05choldfast.{module}\n{name}\n.".encode("latin-1")
    assert Pickled("origin").give_all([stored]) == [getattr(hf, name)]
    assert type_of(f"holdfast.{module}:{name}") is getattr(hf, name)

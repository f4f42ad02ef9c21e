"""Writes the API reference with pdoc. Usage: docs.py DIRECTORY"""

import sys
from pathlib import Path

from pdoc import doc, render

MODULES = "holdfast", "holdfast.joins", "holdfast.savepoint", "holdfast.testing"


def show_inherited(module: doc.Module) -> None:
    """Lists the members of unexported base classes, such as the environment's settings, which pdoc would leave out."""
    for cls in module.classes:
        for (origin, base), members in cls.inherited_members.items():
            if origin.startswith("holdfast") and base not in module.members:
                cls.own_members.extend(members)


def main(directory: Path) -> None:
    render.configure(docformat="markdown", show_source=False)
    modules = {name: doc.Module.from_name(name) for name in MODULES}
    modules["holdfast"].submodules.extend(modules[name] for name in MODULES[1:])
    (directory / "holdfast").mkdir(parents=True, exist_ok=True)
    for name, module in modules.items():
        show_inherited(module)
        (directory / f"{name.replace('.', '/')}.html").write_text(render.html_module(module, modules))
    (directory / "index.html").write_text(render.html_index(modules))
    (directory / "search.js").write_text(render.search_index(modules))


if __name__ == "__main__":
    main(Path(sys.argv[1]))

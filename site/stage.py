"""Copies the site's pages from the repository into a directory, in the generator's Markdown. Usage: stage.py DIRECTORY"""

import re
import sys
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import mdformat
import yaml

ROOT = Path(__file__).resolve().parent.parent
REPOSITORY = "https://github.com/holdfast-io/holdfast/tree/main"
ASSETS = (".png", ".svg", ".css", ".json")
UNSEARCHED = "---\nsearch:\n  exclude: true\n---\n\n"

TABS = {"python": "Python", "go": "Go", "java": "Java", "ts": "TypeScript"}
# For each language of a recipe: the pattern of its files, and the program that runs them.
PROGRAMS = {"python": ("*.py", "python3"), "go": ("*.go", "./job"), "java": ("*.java", "java"), "ts": ("*.ts", "npx")}
DATA = {".csv": "text", ".json": "json", ".jsonl": "json", ".avsc": "json", ".sql": "sql"}

BLOCK = re.compile(r"^```(\w+).*\n(?:(?!```).*\n)*```\n", re.MULTILINE)
BLOCKS = re.compile(rf"(?:^```(?:{'|'.join(TABS)})\b.*\n(?:(?!```).*\n)*```\n\n?){{2,}}", re.MULTILINE)
DETAILS = re.compile(r"<details(?: open)?><summary>(\w+)</summary>\n+(.*?\n)\n*</details>\n+", re.DOTALL)
CODE_OR_LINK = re.compile(r"(`+).+?\1|(?<=\]\()(?P<path>[^\s):#]+)(?=[)#])", re.DOTALL)


def tab(language: str, content: str) -> str:
    return f'=== "{TABS.get(language, language)}"\n\n{textwrap.indent(content, "    ")}\n'


def as_tabs(adjacent: re.Match[str]) -> str:
    """Returns code blocks as tabs, unless a language occurs twice."""
    blocks = sorted(BLOCK.finditer(adjacent[0]), key=lambda block: list(TABS).index(block[1]))
    if len({block[1] for block in blocks}) < len(blocks):
        return adjacent[0]
    return "".join(tab(block[1], block[0]) for block in blocks)


def convert(text: str, titles: bool = False) -> str:
    """Returns a page of GitHub's Markdown in the generator's dialect. With `titles`, code blocks show their file names."""
    text = re.sub(r"(?ms)^<!--.*?-->\n", "", text)
    text = mdformat.text(text, extensions=("gfm", "mkdocs"), options={"number": True, "compact_tables": True})
    text = re.sub(r"(?m)^\|.*", lambda row: re.sub("`.*?`", lambda code: code[0].replace(r"\|", "|"), row[0]), text)
    if titles:
        text = re.sub(r"(?m)^(```\w+) (\S+\.\w+)$", r'\1 title="\2"', text)
    text = re.sub(r"(?m)^( *```\w+) (?!title=).*$", r"\1", text)
    return DETAILS.sub(lambda details: tab(details[1], details[2]), BLOCKS.sub(as_tabs, text))


def listing(file: Path, language: str, base: Path) -> str:
    return f'````{language} title="{file.relative_to(base)}"\n{file.read_text().rstrip()}\n````\n\n'


def with_recipe(text: str, recipe: Path) -> str:
    """Replaces the block of commands with a tab for each language's command, and appends the recipe's files."""
    commands = next(BLOCK.finditer(text))[0]
    run = programs = ""
    for language, (pattern, launcher) in PROGRAMS.items():
        for command in re.findall(f".* -- {launcher}.*", commands):
            run += tab(language, f"```bash\n{command}\n```\n")
            programs += tab(language, "".join(listing(file, language, recipe) for file in sorted(recipe.glob(pattern))))
    files = sorted([*recipe.glob("*"), *recipe.glob("[!.]*/*")])
    data = "".join(listing(file, DATA[file.suffix], recipe) for file in files if file.suffix in DATA)
    output = listing(recipe / "expected.txt", "text", recipe)
    return f"{text.replace(commands, run)}\n## Program\n\n{programs}## Input\n\n{data}## Output\n\n{output}"


def relink(text: str, page: Path, linked: list[Path]) -> str:
    """Directs a page's links to the site's copies, and adds their targets to `linked`. Broken links are left to check.py."""

    def replace(match: re.Match[str]) -> str:
        if not match["path"] or not (target := (page.parent / match["path"]).resolve()).exists():
            return match[0]
        if target.is_dir():
            return f"{REPOSITORY}/{target.relative_to(ROOT)}"
        linked.append(target)
        return staged_name(match[0])

    return CODE_OR_LINK.sub(replace, text)


def staged_name(path: str) -> str:
    return path if path.endswith((".md", *ASSETS)) else path + ".md"


def render(file: Path, linked: list[Path]) -> str:
    """Returns the page for a Markdown file or a source file."""
    if file.suffix != ".md":
        return f"# {file.name}\n\n{listing(file, file.suffix[1:] or 'text', ROOT)}"
    text = convert(relink(file.read_text(), file, linked), titles=file.name.startswith("quickstart"))
    return with_recipe(text, file.parent) if file.with_name("expected.txt").exists() else text


def files_of(entry: Any) -> Iterator[Path]:
    """Yields the files of the repository that a part of the configuration lists."""
    if not isinstance(entry, str):
        for child in entry.values() if isinstance(entry, dict) else entry:
            yield from files_of(child)
    elif not entry.startswith(("reference/", "api/")):
        yield ROOT / entry


def stage(directory: Path) -> None:
    config = yaml.safe_load((ROOT / "site/mkdocs.yml").read_text())
    pending = list(files_of([config["nav"], config["extra_css"]]))
    searched = {file for file in pending if file.name != "DESIGN.md"}
    while pending:
        file = pending.pop()
        copy = directory / staged_name(str(file.relative_to(ROOT)))
        if copy.exists():
            continue
        copy.parent.mkdir(parents=True, exist_ok=True)
        if file.suffix in ASSETS:
            copy.write_bytes(file.read_bytes())
        else:
            copy.write_text(("" if file in searched else UNSEARCHED) + render(file, pending))


if __name__ == "__main__":
    stage(Path(sys.argv[1]))

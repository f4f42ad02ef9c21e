"""Tests of the conversion of pages, and of the link check."""

import tempfile
import unittest
from pathlib import Path

import check
import stage


class SiteTest(unittest.TestCase):
    def test_adjacent_languages_become_tabs(self) -> None:
        self.assertEqual(
            stage.convert("<!--\nhidden\n-->\n\n```go a/b.go\ng\n```\n\n```python\np\n```\n"),
            '=== "Python"\n\n    ```python\n    p\n    ```\n\n=== "Go"\n\n    ```go\n    g\n    ```\n\n',
        )

    def test_details_become_tabs(self) -> None:
        page = "<details open><summary>Python</summary>\n\nRun:\n\n```bash\np\n```\n\n</details>\n"
        page += "<details><summary>Go</summary>\n\ng\n\n</details>\n\nThen.\n"
        tabs = '=== "Python"\n\n    Run:\n\n    ```bash\n    p\n    ```\n\n=== "Go"\n\n    g\n\nThen.\n'
        self.assertEqual(stage.convert(page), tabs)

    def test_other_blocks_stay(self) -> None:
        for page in "```go\na\n```\n\n```go\nb\n```\n", "```go\na\n```\n\nOr:\n\n```ts\nb\n```\n":
            self.assertEqual(stage.convert(page), page)

    def test_linked_source_files_become_pages(self) -> None:
        linked: list[Path] = []
        text = stage.relink("[`a`](go.mod) `f[T](go.sum)` [b](README.md#x)", stage.ROOT / "README.md", linked)
        self.assertEqual(text, "[`a`](go.mod.md) `f[T](go.sum)` [b](README.md#x)")
        self.assertEqual([file.name for file in linked], ["go.mod", "README.md"])

    def test_check_names_each_problem(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            site = Path(directory)
            links = "".join(f'<a href="{url}">' for url in ("./#here", "#gone", "gone.html", "https://a.invalid"))
            (site / "index.html").write_text(f'<p id="here">{links}<script src="//b.invalid/x.js"></script>')
            self.assertEqual(list(check.problems(site)), [
                "index.html: #gone has no such anchor",
                "index.html: //b.invalid/x.js is loaded from another host",
                "index.html: gone.html does not exist",
            ])

"""Reports the broken links and anchors of a built site, and what it loads from other hosts. Usage: check.py DIRECTORY"""

import os
import sys
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit


class Page(HTMLParser):
    """The anchors of an HTML file, the URLs that it links to, and the URLs that it loads."""

    def __init__(self, file: Path) -> None:
        super().__init__()
        self.anchors = {""}
        self.links: set[str] = set()
        self.loads: set[str] = set()
        self.feed(file.read_text())

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src"):
                (self.links if tag == "a" else self.loads).add(value)


def problems(site: Path) -> Iterator[str]:
    pages = {file: Page(file) for file in sorted(site.rglob("*.html"))}
    if site / "index.html" not in pages:
        yield f"{site} has no index.html"
    for file, page in pages.items():
        generated = file.is_relative_to(site / "api")  # pdoc and Javadoc link to some members that they leave out
        for link in sorted(page.links | page.loads):
            url, place = urlsplit(link), f"{file.relative_to(site)}: {link}"
            if url.scheme or url.netloc:
                if url.netloc and link in page.loads:
                    yield f"{place} is loaded from another host"
                continue
            base = site if url.path.startswith("/") else file.parent
            target = Path(os.path.normpath(f"{base}/{unquote(url.path)}")) if url.path else file
            if target.is_dir():
                target /= "index.html"
            if not target.is_relative_to(site) or not target.exists():
                yield f"{place} does not exist"
            elif not generated and target in pages and unquote(url.fragment) not in pages[target].anchors:
                yield f"{place} has no such anchor"


if __name__ == "__main__":
    sys.exit("\n".join(problems(Path(sys.argv[1]).resolve())) or 0)

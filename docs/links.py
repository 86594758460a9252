#!/usr/bin/env python3
"""Makes the book work from any web server. A dead link fails the build.

As an mdBook preprocessor, it embeds the runs that readers can play, and redirects the links that
leave the book. On GitHub they lead to the commit that is published. Elsewhere, a Markdown file
becomes a further chapter, and `links.py copy` writes a copy of any other file into the finished book.
"""

import html
import json
import os
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
SOURCES = Path("docs/src")
# Matches code, which has no links, or else the path of a relative link.
LINK = re.compile(r"```.*?```|`[^`\n]*`|\]\((?!\w+:)([^)#\s]+)", re.DOTALL)
# Matches a run with the text that replaces it on GitHub.
RUN = re.compile(r'<object data="([^"]+)" type="text/html" title="([^"]+)">.*?</object>', re.DOTALL)
# Sends the book's theme to the run before it, when the run has loaded and after each change.
THEME_SCRIPT = """<script>{
const run = document.currentScript.previousElementSibling, book = document.documentElement;
const send = () => run.contentWindow.postMessage({ isDark: book.matches(".ayu, .coal, .navy") }, "*");
run.addEventListener("load", send);
new MutationObserver(send).observe(book, { attributeFilter: ["class"] });
}</script>"""
COPY = """<!DOCTYPE html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>{name}</title>
<h1>{name}</h1>
<pre style="white-space: pre-wrap">{text}</pre>
"""


def target(page: Path, link: str) -> Path:
    """Returns the file or folder to which a page's link leads. All paths start at the repository."""
    path = (ROOT / page.parent / link).resolve()
    if not path.exists():
        sys.exit(f"a link in {page} leads nowhere: {link}")
    return path.relative_to(ROOT)


def copy_of(path: Path) -> str:
    """Returns the address of a copy in the book. Servers hide or reinterpret names with dots."""
    return f"files/{path.as_posix().replace('.', '-')}.html"


def needs_copy(path: Path) -> bool:
    """Returns whether the book contains the file. GitHub displays all files except for pages."""
    return "GITHUB_SHA" not in os.environ or path.suffix == ".html"


def address_of(path: Path) -> str:
    """Returns the address of a file, relative to the book's first page unless it is on GitHub."""
    if path == SOURCES / "SUMMARY.md":
        return "index.html"
    if SOURCES in path.parents:
        return path.relative_to(SOURCES).as_posix()
    if needs_copy(path):
        return copy_of(path)
    commit = "{GITHUB_SERVER_URL}/{GITHUB_REPOSITORY}/blob/{GITHUB_SHA}".format(**os.environ)
    return f"{commit}/{path.as_posix()}"


def with_book_links(page: Path, text: str) -> str:
    """Returns the text of a page with links that work from its place in the book."""
    up = "../" * address_of(page).count("/")

    def rewrite(link: re.Match[str]) -> str:
        return f"]({up}{address_of(target(page, link[1]))}" if link[1] else link[0]

    return LINK.sub(rewrite, text)


def linked_files() -> list[Path]:
    """Returns the files and folders that the book needs besides its own chapters and pictures."""
    pages = [file.relative_to(ROOT) for file in (ROOT / SOURCES).glob("*.md")]
    found: set[Path] = set()
    for page in pages:
        for link in filter(None, LINK.findall((ROOT / page).read_text("utf-8"))):
            path = target(page, link)
            if path not in found and SOURCES not in path.parents and needs_copy(path):
                found.add(path)
                pages += [path] if path.suffix == ".md" else []
    return sorted(found)


def chapter_of(page: Path) -> dict:
    """Returns a Markdown file outside the book as an item of the book."""
    content = with_book_links(page, (ROOT / page).read_text("utf-8"))
    path = copy_of(page).removesuffix(".html") + ".md"
    chapter = {"name": page.as_posix(), "content": content, "path": path}
    return {"Chapter": {**chapter, "sub_items": [], "parent_names": []}}


def embedded(run: re.Match) -> str:
    """Returns a frame with the run."""
    return f'<div class="run"><iframe src="{run[1]}" title="{run[2]}"></iframe>{THEME_SCRIPT}</div>'


def preprocess(part: dict) -> dict:
    """Rewrites one JSON object of the book, if it is a chapter."""
    if isinstance(part.get("content"), str):
        part["content"] = RUN.sub(embedded, with_book_links(SOURCES / part["path"], part["content"]))
    return part


def write_copies() -> None:
    """Writes a page for each file or folder to which a chapter links, except for Markdown."""
    for path in (path for path in linked_files() if path.suffix != ".md"):
        source, copy = ROOT / path, ROOT / "docs/book" / copy_of(path)
        text = "\n".join(sorted(os.listdir(source))) if source.is_dir() else source.read_text("utf-8")
        if path.suffix != ".html":
            text = COPY.format(name=html.escape(path.as_posix()), text=html.escape(text))
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(text, "utf-8")


# mdBook first asks whether a renderer is supported: `links.py supports html`.
if sys.argv[1:] == ["copy"]:
    write_copies()
elif len(sys.argv) == 1:
    _, book = json.load(sys.stdin.buffer, object_hook=preprocess)
    if added := [chapter_of(path) for path in linked_files() if path.suffix == ".md"]:
        book["items"] += [{"PartTitle": "Pages beside the code"}, *added]
    print(json.dumps(book))

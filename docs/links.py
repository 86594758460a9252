#!/usr/bin/env python3
"""Makes the book work from any web server. A dead link fails the build.

As an mdBook preprocessor, it embeds the runs that readers can play, and redirects the links that
leave the book. On GitHub they lead to the commit that is published. Elsewhere they lead to copies,
which `links.py copy` writes into the finished book.
"""

import html
import json
import os
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
# Matches a link that leaves docs/src.
LINK = re.compile(r"\]\(\.\./([^)#\"\\]+)")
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


def target(link: re.Match) -> Path:
    """Returns the file or folder to which a link leads, relative to the repository."""
    path = (ROOT / "docs" / link[1]).resolve()
    if not path.exists():
        sys.exit(f"a link leads nowhere: ../{link[1]}")
    return path.relative_to(ROOT)


def copy_of(path: Path) -> str:
    """Returns the address of a copy in the book. Servers hide or reinterpret names with dots."""
    return f"files/{path.as_posix().replace('.', '-')}.html"


def needs_copy(path: Path) -> bool:
    """Returns whether the book contains the file. GitHub displays all files except for pages."""
    return "GITHUB_SHA" not in os.environ or path.suffix == ".html"


def outside(link: re.Match) -> str:
    """Returns the link with an address that works from the book."""
    path = target(link)
    if not needs_copy(path):
        commit = "{GITHUB_SERVER_URL}/{GITHUB_REPOSITORY}/blob/{GITHUB_SHA}".format(**os.environ)
        return f"]({commit}/{path.as_posix()}"
    return f"]({copy_of(path)}"


def embedded(run: re.Match) -> str:
    """Returns a frame with the run."""
    return f'<div class="run"><iframe src="{run[1]}" title="{run[2]}"></iframe>{THEME_SCRIPT}</div>'


def preprocess(part: dict) -> dict:
    """Rewrites one JSON object of the book, if it is a chapter."""
    if isinstance(part.get("content"), str):
        part["content"] = RUN.sub(embedded, LINK.sub(outside, part["content"]))
    return part


def write_copies() -> None:
    """Writes a page for each file or folder outside the book to which a chapter links."""
    chapters = "".join(file.read_text("utf-8") for file in (ROOT / "docs/src").glob("*.md"))
    for path in filter(needs_copy, set(map(target, LINK.finditer(chapters)))):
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
    print(json.dumps(book))

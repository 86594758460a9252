#!/usr/bin/env python3
"""An mdBook preprocessor that turns links out of the book into URLs in the repository.
A dead link fails the build.

On GitHub they lead to the commit that is published, elsewhere to the files of this workspace.
"""

import json
import os
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
# Matches a link that leaves docs/src. Chapters are strings in the book's JSON.
LINK = re.compile(r"\]\(\.\./([^)#\"\\]+)")


def address():
    """Returns the base URL of the repository's files."""
    if "GITHUB_SHA" in os.environ:
        return "{GITHUB_SERVER_URL}/{GITHUB_REPOSITORY}/blob/{GITHUB_SHA}".format(**os.environ)
    return ROOT.as_uri()


def outside(link):
    """Returns the link as an absolute URL."""
    path = (ROOT / "docs" / link[1]).resolve()
    if not path.exists():
        sys.exit(f"a link leads nowhere: ../{link[1]}")
    return f"]({address()}/{path.relative_to(ROOT).as_posix()}"


# mdBook first asks whether a renderer is supported: `links.py supports html`.
if len(sys.argv) == 1:
    _, book = json.load(sys.stdin)
    print(LINK.sub(outside, json.dumps(book, ensure_ascii=False)))

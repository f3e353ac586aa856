"""Collects the site's sources into the folder given as the argument.

The pages are written for the repository, where they can link to any file. The site has no repository behind it,
so each such file becomes a page below repository/, and the links are rewritten to lead there.
"""

import os
import re
import shutil
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
DOCS = ROOT / "docs"
INDEX = DOCS / "README.md"
NOT_SOURCES = {"bin", "obj", "packages.lock.json"}

# Code comes first, so that what only looks like a link inside it stays as it is.
CODE_OR_LINK = re.compile(r"^ *(?P<fence>`{3,}).*?^ *(?P=fence)|`[^`\n]*`|\]\((?P<file>[^)\s#:]+)(?P<anchor>#[^)\s]*)?\)", re.M | re.S)
LISTED_PAGE = re.compile(r"^(?:\*|\d\.) \[(?P<title>[^\]]+)\]\((?P<page>[\w/-]+)\.md\)", re.M)


def place(path: Path) -> Path:
    """Where a file or folder of the repository stands among the site's sources."""
    if path == INDEX:
        return Path("index.md")
    if path.is_relative_to(DOCS):
        return path.relative_to(DOCS)
    below = "repository" / path.relative_to(ROOT)
    if path.is_dir():
        return below / "index.md"
    return below if path.suffix == ".md" else below.with_name(path.name + ".md")


def markdown(path: Path) -> str:
    """A page as it is, a folder as the list of its files, and any other file as one block of code."""
    name = path.relative_to(ROOT)
    if path.is_dir():
        items = sorted(item.name for item in path.iterdir() if item.name not in NOT_SOURCES)
        return f"# `{name}`\n\n" + "".join(f"* [`{item}`]({path.name}/{item})\n" for item in items)
    text = path.read_text(encoding="utf-8")
    if path.suffix == ".md":
        return text
    return f"# `{name}`\n\n``````{'yaml' if path.suffix == '.yaml' else 'text'}\n{text}\n``````\n"


def navigation(index: str) -> str:
    """Sphinx's tables of contents: one for each section of the index, with the pages that it lists."""
    tables = []
    for section in re.split(r"^## ", index, flags=re.M)[1:]:
        entries = "".join(f"{item['title']} <{item['page']}>\n" for item in LISTED_PAGE.finditer(section))
        tables.append(f"\n```{{toctree}}\n:hidden:\n:caption: {section.splitlines()[0]}\n\n{entries}```\n")
    return "".join(tables)


def relink(path: Path, text: str) -> tuple[str, set[Path]]:
    """The text with its links leading to the site's places, and the files that it links to."""
    linked = set()

    def rewrite(match: re.Match) -> str:
        if match["file"] is None:
            return match[0]
        target = (path.parent / match["file"]).resolve()
        if not target.exists() or not target.is_relative_to(ROOT):
            sys.exit(f"{path.relative_to(ROOT)} links to {match['file']}, which is not in the repository.")
        linked.add(target)
        return f"]({os.path.relpath(place(target), place(path).parent)}{match['anchor'] or ''})"

    return CODE_OR_LINK.sub(rewrite, text), linked


def collect(folder: Path) -> None:
    """Writes every page of docs/, and everything that can be reached from there by links."""
    waiting, done = set(DOCS.rglob("*.md")), set()
    while waiting:
        path = waiting.pop()
        done.add(path)
        target = folder / place(path)
        target.parent.mkdir(parents=True, exist_ok=True)
        if target.suffix != ".md":
            shutil.copyfile(path, target)
            continue
        text, linked = relink(path, markdown(path))
        waiting |= linked - done
        if path == INDEX:
            text += navigation(text)
        elif not path.is_relative_to(DOCS):
            # Such a page is in no table of contents. Only prose is worth finding by the search.
            text = f"---\norphan: true\n{'' if path.suffix == '.md' else 'nosearch: true'}\n---\n{text}"
        target.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    collect(Path(sys.argv[1]))

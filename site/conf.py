"""Sphinx's settings for the manual's site."""

import re
from pathlib import Path

from docutils import nodes
from sphinx.util import logging

project = "Pico"
release = re.search("<Version>(.*)</Version>", (Path(__file__).parent.parent / "Directory.Build.props").read_text(encoding="utf-8"))[1]

extensions = ["myst_parser"]
myst_heading_anchors = 6
# It would turn the two hyphens of an option into a dash.
smartquotes = False
highlight_language = "text"
# Examples are shortened with "…", which a strict lexer refuses.
suppress_warnings = ["misc.highlighting_failure"]

html_theme = "furo"
html_title = f"Pico {release}"
html_static_path = ["static"]
html_css_files = ["manual.css"]
html_js_files = ["manual.js"]
html_copy_source = False
html_show_copyright = False
html_show_sphinx = False
html_use_index = False

OWN_HOST_ONLY = """<meta http-equiv="Content-Security-Policy" content="default-src 'self' 'unsafe-inline' data:">"""
FOREIGN_RESOURCE = re.compile(r"""(?:\bsrc=|<link\b[^>]*\bhref=|url\(|@import )["']?((?:https?:)?//[^"')\s>]+)""")
TO_RUNBOOK = """<!doctype html><title>Runbook</title><script>location.replace("../runbook.html" + location.hash)</script>
<a href="../runbook.html">Runbook</a>
"""


def keep_anchors(app, doctree):
    """Gives each heading the anchor that it has in the repository, since programs and alerts print those."""
    for section in doctree.findall(nodes.section):
        if (slug := section.get("slug")) and slug not in section["ids"] and slug not in doctree.ids:
            section["ids"].append(slug)


def forbid_other_hosts(app, page, template, context, doctree):
    """Lets the browser refuse whatever a script of the theme might load from another host."""
    context["metatags"] = OWN_HOST_ONLY + context.get("metatags", "")


def finish(app, error):
    """Adds the address runbook.md, to which the alerts link, and warns of anything that a page would load from another host."""
    if error is not None:
        return
    site = Path(app.outdir)
    (site / "runbook.md").mkdir(exist_ok=True)
    (site / "runbook.md" / "index.html").write_text(TO_RUNBOOK, encoding="utf-8")
    for file in [*site.rglob("*.html"), *site.rglob("*.css")]:
        for address in FOREIGN_RESOURCE.findall(file.read_text(encoding="utf-8")):
            logging.getLogger(__name__).warning("%s loads %s from another host", file.relative_to(site), address)


def setup(app):
    app.connect("doctree-read", keep_anchors)
    app.connect("html-page-context", forbid_other_hosts)
    app.connect("build-finished", finish)

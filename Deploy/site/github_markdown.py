"""Makes MkDocs parse Markdown with GitHub's parser, since its own reads lists and asterisks differently.

MkDocs still gets a tree of elements, in which it checks the links and gives the headings their anchors.
"""

from __future__ import annotations

from html.parser import HTMLParser
from xml.etree.ElementTree import Element, TreeBuilder

import cmarkgfm
from markdown import Markdown
from markdown.extensions import Extension
from markdown.preprocessors import Preprocessor
from markdown.treeprocessors import Treeprocessor

EMPTY_TAGS = {"br", "hr", "img"}
# Like GitHub, the site drops any other tag, and keeps its text.
TAGS = EMPTY_TAGS | {
    *("h1", "h2", "h3", "h4", "h5", "h6", "p", "pre", "blockquote", "ul", "ol", "li", "details", "summary"),
    *("table", "thead", "tbody", "tr", "th", "td", "a", "code", "em", "strong", "del", "kbd", "sub", "sup"),
}
# Higher than that of any step of Python-Markdown and MkDocs.
FIRST = 1000


class TreeParser(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.builder = TreeBuilder()

    def parse(self, html: str) -> Element:
        self.builder.start("div", {})
        self.feed(html)
        self.close()
        return self.builder.end("div")

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        if tag in TAGS:
            self.builder.start(tag, {name: value or "" for name, value in attrs})
        if tag in EMPTY_TAGS:
            self.builder.end(tag)

    def handle_endtag(self, tag: str) -> None:
        if tag in TAGS - EMPTY_TAGS:
            self.builder.end(tag)

    def handle_data(self, data: str) -> None:
        # Python-Markdown writes `&lt;` as it is, so text that shows an entity needs its own escape.
        self.builder.data(data.replace("&", "&amp;"))


class TakeSource(Preprocessor):
    """Keeps the page's text, and leaves nothing for Python-Markdown's parser."""

    text = ""

    def run(self, lines: list[str]) -> list[str]:
        self.text = "\n".join(lines)
        return []


class BuildTree(Treeprocessor):
    def __init__(self, source: TakeSource) -> None:
        super().__init__()
        self.source = source

    def run(self, root: Element) -> Element:
        html = cmarkgfm.github_flavored_markdown_to_html(self.source.text, cmarkgfm.Options.CMARK_OPT_UNSAFE)
        tree = TreeParser().parse(html)
        for element in tree.iter():
            if element.tag in ("pre", "table"):
                # Wide blocks scroll, so the keyboard must be able to reach them.
                element.set("tabindex", "0")
                # A block's `lang` is its programming language, which a screen reader would take for a human one.
                element.attrib.pop("lang", None)
            elif element.tag == "th" and not "".join(element.itertext()):
                element.tag = "td"
        return tree


class GitHubMarkdown(Extension):
    def extendMarkdown(self, md: Markdown) -> None:
        source = TakeSource(md)
        md.preprocessors.register(source, "take_source", FIRST)
        md.treeprocessors.register(BuildTree(source), "build_tree", FIRST)
        md.treeprocessors.deregister("inline")
        md.treeprocessors.deregister("prettify")

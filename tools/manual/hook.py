"""The hook of mkdocs.yml. It makes the site show what GitHub shows, and logs a warning, which fails a strict build, where it cannot.

MkDocs knows only docs/. Each file outside of it that a page links to becomes a page below repository/, and a source file is shown as one
block of code. Paths are relative to the checkout, which is the working directory, unless they are called `uri`."""
import logging
import os
import pathlib
import re
from collections.abc import Iterator

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

from checks import paths
from manual import github

OUTSIDE = "repository/"
LINK = re.compile(r'(?:(?<=\]\()|(?<=<img src="))(?!\w+:)[^)#"\s]+')
INDEX, DECISIONS = "docs/README.md", "docs/adr/README.md"
log = logging.getLogger("mkdocs.hook")


def _uri(path: str) -> str:
    if path.startswith("docs/"):
        return path.removeprefix("docs/")
    return OUTSIDE + path + ("" if path.endswith((".md", ".png", ".svg")) else ".md")


def _target(page: str, link: str) -> str:
    """Like GitHub, the site shows a folder's README."""
    path = os.path.relpath(os.path.join(os.path.dirname(page), link))
    return os.path.join(path, "README.md") if os.path.isdir(path) else path


def _linked_from(page: str) -> list[str]:
    links = LINK.findall(pathlib.Path(page).read_text()) if page.endswith(".md") else []
    return [path for link in links if os.path.isfile(path := _target(page, link)) and not path.startswith("../")]


def _uris_in(nav: object) -> Iterator[str]:
    if isinstance(nav, str):
        yield nav
    elif isinstance(nav, list | dict):
        for entry in nav.values() if isinstance(nav, dict) else nav:
            yield from _uris_in(entry)


def _check_navigation(pages: list[str], nav: list[str]) -> None:
    for page in pages:
        if _uri(page) not in nav:
            log.warning(f"{page} is missing from the navigation in mkdocs.yml")
    # The design decisions have an index of their own.
    decisions = [uri for uri in nav if re.match(r"adr/\d", uri)]
    for index, wanted in ((INDEX, [uri for uri in nav if uri not in (*decisions, _uri(INDEX))]), (DECISIONS, decisions)):
        listed = [_uri(path) for path in _linked_from(index)] if wanted else []
        rest = iter(listed)
        if missed := next((uri for uri in wanted if uri not in rest), None):
            log.warning(f"{index} must list {missed}, in the order of the navigation in mkdocs.yml")


def on_config(config: MkDocsConfig) -> None:
    config["mdx_configs"].setdefault("toc", {})["slugify"] = lambda heading, _separator: paths.anchor_of(heading)


def on_files(files: Files, config: MkDocsConfig) -> None:
    nav = list(_uris_in(config["nav"]))
    unread = [f"docs/{file.src_uri}" for file in files.documentation_pages()]
    _check_navigation(unread, nav)
    while unread:
        for path in _linked_from(unread.pop()):
            if path.startswith("docs/") or files.get_file_from_path(_uri(path)):
                continue
            file = File(_uri(path), config["docs_dir"], config["site_dir"], config["use_directory_urls"])
            file.abs_src_path = os.path.abspath(path)
            if file.is_documentation_page() and file.src_uri not in nav:
                file.page = Page(path, file, config)  # or MkDocs would list it as missing from the navigation
            files.append(file)
            unread.append(path)


def _source(page: Page) -> str:
    assert page.file.abs_src_path, "every page comes from a file"
    return os.path.relpath(page.file.abs_src_path)


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    path = _source(page)
    if not path.endswith(".md"):
        language = pathlib.Path(path).suffix[1:].replace("yml", "yaml")
        # Read anew, because MkDocs takes the first lines of a YAML file for the page's metadata.
        return f"# {path}\n\n````{language}\n{pathlib.Path(path).read_text().rstrip()}\n````\n"

    def on_site(link: re.Match[str]) -> str:
        if not os.path.exists(os.path.join(os.path.dirname(path), link[0])):
            return link[0]  # It is code, or else MkDocs reports it.
        return os.path.relpath(_uri(_target(path, link[0])), os.path.dirname(_uri(path)) or ".")
    return github.for_python_markdown(LINK.sub(on_site, markdown))


def on_page_content(html: str, page: Page, **_: object) -> None:
    path = _source(page)
    if path.endswith(".md") and (difference := github.difference(pathlib.Path(path).read_text(), html)):
        log.warning(f"{path}: {difference}; a blank line before or after a block usually mends that")

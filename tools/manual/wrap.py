"""Wraps the paragraphs and list items that have a line of more than 120 columns. Without --fix it only names their pages."""
import pathlib
import re
import sys
import textwrap

from checks import files

from .github import PARSER

WIDTH = 120
PAGE = re.compile(r"docs/.*\.md|\w+\.md|(?!tests/releases/).*/README\.md")
GENERATED_PAGES = ("docs/reference/cli.md", "docs/internals/rules.md", "docs/internals/traces.md")
GENERATED_PART = re.compile(r"(<!-- generated -->.*?<!-- end -->)", re.DOTALL)
# Where no line may end: in code, a link's target or a tag, after a backslash, and before what would begin another kind of block.
UNBREAKABLE = re.compile(r"(`+).+?(?<!`)\1(?!`)|\]\([^)]*\)|<[^>]*>|\\.| (?=[#>|<]|```|~~~|\[[^]]*\]:|(?:[-+*=_:]+|\d+[.)])(?: |$))")
LIST_MARKERS = re.compile(r" *(?:(?:[-+*]|\d+[.)]) +)*")


def _filled(lines: list[str], prefix: str) -> list[str]:
    text = " ".join(line.strip() for line in lines)[len(prefix.lstrip()):]
    glued = UNBREAKABLE.sub(lambda part: part[0].replace(" ", "\0"), text)
    filled = textwrap.wrap(glued, WIDTH, initial_indent=prefix, subsequent_indent=" " * len(prefix), break_long_words=False,
                           break_on_hyphens=False)
    return [line.replace("\0", " ") for line in filled]


def _wrapped_part(part: str) -> str:
    lines = part.split("\n")
    for token in reversed(PARSER.parse(part)):
        if token.type != "paragraph_open" or not token.map:
            continue
        own = lines[slice(*token.map)]
        # Quotations, HTML and paragraphs with a forced line break stay as they are.
        if max(map(len, own)) <= WIDTH or re.search(r"(?m)^[-+*\d.) ]*[>|<]|(  |\\)$", "\n".join(own)):
            continue
        if prefix := LIST_MARKERS.match(own[0]):
            lines[slice(*token.map)] = _filled(own, prefix[0])
    return "\n".join(lines)


def wrapped(page: str) -> str:
    return "".join(part if GENERATED_PART.match(part) else _wrapped_part(part) for part in GENERATED_PART.split(page))


def main(fix: bool) -> int:
    pages = [pathlib.Path(path) for path in files.all_files() if PAGE.fullmatch(path) and path not in GENERATED_PAGES]
    changed = {page: text for page in pages if (text := wrapped(page.read_text())) != page.read_text()}
    for page, text in changed.items():
        if fix:
            page.write_text(text)
        else:
            print(f"{page}: has prose beyond {WIDTH} columns; ./dev fmt wraps it")
    return 1 if changed and not fix else 0


if __name__ == "__main__":
    sys.exit(main(fix=sys.argv[1:] == ["--fix"]))

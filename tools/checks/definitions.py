"""Finds C++ names that two files define in the same namespace.

That breaks the one-definition rule. Neither compiler nor linker reports it unless one file includes both definitions: the linker keeps
one copy of each inline function, such as a struct's copy constructor, and uses it for both."""
import collections
import pathlib
import re
import sys
from collections.abc import Iterator, Mapping

from . import files

# clang-format does not indent a namespace, so its members are the lines that begin in the first column.
NAMESPACE = re.compile(r"namespace ?([\w:]*) \{( *//.*)?$")
END_OF_NAMESPACE = "}  // namespace"
DEFINITION = re.compile(r"(?:struct|class|union|enum(?: class)?) (?:\[\[\w+\]\] )?([\w:]+)(?: final)?(?: :[^;]*| \{.*)?$"
                        r"|inline [^(={]*?(\w+) ?[={]"
                        r"|(?:inline|constexpr) [^(={]*?(\w+\(.*?\))(?: noexcept)? \{")


def defined_in(text: str) -> Iterator[tuple[str, int]]:
    """The types, inline variables and inline functions that have external linkage, each with its qualified name and its line."""
    namespaces: list[str] = []
    for number, line in enumerate(text.splitlines(), 1):
        if opened := NAMESPACE.match(line):
            namespaces.append(opened[1])
        elif line.startswith(END_OF_NAMESPACE) and namespaces:
            namespaces.pop()
        elif all(namespaces) and (found := DEFINITION.match(line)):
            yield "::".join([*namespaces, "".join(found.groups(""))]), number


def findings(sources: Mapping[str, str]) -> list[str]:
    places: dict[str, dict[str, int]] = collections.defaultdict(dict)
    for path, text in sources.items():
        for name, line in defined_in(text):
            places[name].setdefault(path, line)
    return [f"{name} is defined more than once: {', '.join(f'{path}:{line}' for path, line in lines.items())}"
            for name, lines in places.items() if len(lines) > 1]


if __name__ == "__main__":
    found = findings({path: pathlib.Path(path).read_text(encoding="utf-8") for path in files.all_files() if files.is_cpp(path)})
    print("\n".join(found) or "definitions: no finding")
    sys.exit(bool(found))

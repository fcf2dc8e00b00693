"""The Python examples of the docs run as they are written."""

from __future__ import annotations

import re

from .nodes import PROJECT
from .support import finish, script

EXAMPLE = re.compile(r"^```python\n(.*?)^```$", re.MULTILINE | re.DOTALL)
#: A comment after `print(…)` is what the line prints.
PRINTED = re.compile(r"print\(.*\)  # (.+)$", re.MULTILINE)


def test_the_examples_print_what_their_comments_say(urls: list[str]) -> None:
    """They run as one program, because each goes on from those before it."""
    source = "\n".join(EXAMPLE.findall((PROJECT / "docs" / "python.md").read_text("utf-8")))
    with script(source, urls) as process:
        code, output = finish(process)
    assert (code, output.splitlines()) == (0, PRINTED.findall(source))
    assert output != ""

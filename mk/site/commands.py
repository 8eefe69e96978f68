"""Generates the site's page for each command from the help of gen."""

import re
import subprocess
import textwrap

# A row of the table of commands in docs/reference/generated/commands.md, which a test of cmd/gen keeps current.
GROUP_ROW = re.compile(r"^\| [^|`]+ \| ((?:`[a-z]+`(?:, )?)+) \|$", re.M)
NAME = re.compile(r"`([a-z]+)`")
# A flag in the help: its syntax, and its description with any continuation lines.
FLAG = re.compile(r"^  (-\S+(?: \S+)?)(?: {2,}|\n {3,})(.*(?:\n {3,}.*)*)", re.M)
FLAG_IN_TEXT = re.compile(r"(?<![\w-])-[a-z][a-z-]*[a-z]")
PAGE_IN_TEXT = re.compile(r"docs/([a-z0-9/-]+\.md)")
DIRECTORY = "reference/generated"
INDEX = f"{DIRECTORY}/commands.md"


def file_of(name):
    return f"gen-{name}.md"


def path_of(name):
    return f"{DIRECTORY}/{file_of(name)}"


def names(index):
    return [name for row in GROUP_ROW.findall(index) for name in NAME.findall(row)]


def with_links(index):
    """Links each command in the table to its page."""
    return GROUP_ROW.sub(lambda row: NAME.sub(lambda name: f"[{name[0]}]({file_of(name[1])})", row[0]), index)


def page(gen, name):
    text = subprocess.run([gen, name, "-help"], check=True, stdout=subprocess.PIPE, text=True).stdout
    description, _, rest = text.partition("Usage:\n")
    usage, _, flags = rest.partition("\nFlags:\n")
    rows = FLAG.findall(flags)
    if not usage or len(rows) != len(re.findall(r"^  -", flags, re.M)):
        raise ValueError(f"the help of gen {name} has a format that {__file__} does not know:\n{text}")

    parts = [f"# gen {name}", code(usage, "text")]
    for paragraph in description.strip("\n").split("\n\n"):
        # Indented lines are examples or tables.
        for lines in re.findall(r"(?:^ .*\n?)+|(?:^\S.*\n?)+", paragraph, re.M):
            parts.append(code(lines, "") if lines.startswith(" ") else prose(lines))
    if rows:
        parts += ["## Flags", "Flags work with one dash or two. [Commands](commands.md) describes what all commands share."]
    for syntax, meaning in rows:
        flag = syntax.split()[0]
        parts += [f"### `{syntax}` {{#{flag[1:]}}}", prose(meaning[0].upper() + meaning[1:] + ".")]
    return "\n\n".join(parts) + "\n"


def code(text, language):
    return f"```{language}\n{textwrap.dedent(text).strip()}\n```"


def prose(text):
    """Turns plain text into a Markdown paragraph, with flags as code and cited pages as links."""
    text = " ".join(text.split()).replace("&", "&amp;").replace("<", "&lt;")
    text = re.sub(r"[\\`*_\[\]{}#]", r"\\\g<0>", text)
    text = FLAG_IN_TEXT.sub(r"`\g<0>`", text)
    return PAGE_IN_TEXT.sub(r"[\g<0>](../../\1)", text)

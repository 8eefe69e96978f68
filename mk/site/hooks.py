"""MkDocs hooks that build the site from Markdown that is written for GitHub."""

import os
import re
from pathlib import Path

from mkdocs.structure.files import File

import commands

ROOT = Path(__file__).resolve().parents[2]
MERMAID = "build/site-tools/node_modules/@mermaid-js/tiny"

# Files outside docs/, by their paths in the site.
EXTRA_FILES = {
    "index.md": "README.md",
    "assets/logo.svg": "mk/site/logo.svg",
    "assets/search.js": "mk/site/search.js",
    "assets/site.css": "mk/site/site.css",
    "assets/mermaid.js": f"{MERMAID}/dist/mermaid.tiny.js",
    "assets/mermaid-license.txt": f"{MERMAID}/LICENSE",
}

EXAMPLE_LINK = re.compile(r"\]\((?:\.\./)*(examples/[^)]+)\)")
FENCE = re.compile(r"^( *)```(\w*)\n(.*?^\1```)$", re.M | re.S)
LIST_ITEM = re.compile(r" *(?:-|\d+\.) ")
# A line of output starts with a space or a label such as "gen:", which no command does.
OUTPUT = re.compile(r" |\S*:\s")
COMMANDS = commands.names((ROOT / "docs" / commands.INDEX).read_text(encoding="utf-8"))


def on_config(config):
    """Adds the page of each command to the navigation."""
    reference = next(tab["Reference"] for tab in config.nav if "Reference" in tab)
    section = next(entry["Commands"] for entry in reference if "Commands" in entry)
    section += [{f"gen {name}": commands.path_of(name)} for name in COMMANDS]
    return config


def on_files(files, config):
    for name in COMMANDS:
        files.append(File.generated(config, commands.path_of(name), content=commands.page(os.environ["GEN"], name)))
    for path, source in EXTRA_FILES.items():
        files.append(File.generated(config, path, abs_src_path=str(ROOT / source)))
    # Publish only linked files: the directory of an example that someone has used contains secrets.
    examples = set()
    for page in files.documentation_pages():
        examples.update(EXAMPLE_LINK.findall(page.content_string))
    for path in sorted(examples):
        # With .txt, browsers display the file instead of downloading it.
        files.append(File.generated(config, path + ".txt", abs_src_path=str(ROOT / path)))
    return files


def on_page_markdown(markdown, page, config, files):
    if page.file.src_uri == "index.md":
        markdown = markdown.replace("](docs/", "](")
    if page.file.src_uri == commands.INDEX:
        markdown = commands.with_links(markdown)
    markdown = FENCE.sub(with_language, markdown)
    top = path_to_top(page)
    markdown = markdown.replace(f"]({top}../README.md", f"]({top}index.md")
    markdown = EXAMPLE_LINK.sub(rf"]({top}\1.txt)", markdown)
    return "\n".join(indent_lists(markdown.split("\n")))


def path_to_top(page):
    return "../" * page.file.src_uri.count("/")


def with_language(fence):
    """Names the language of a code block that has none, so that commands are highlighted."""
    indent, language, rest = fence.groups()
    first_line = rest[len(indent):]
    if first_line.startswith("$ ") and language in ("", "text"):
        language = "console"
    elif not language and not OUTPUT.match(first_line):
        language = "bash"
    return f"{indent}```{language}\n{rest}"


def indent_lists(lines):
    """Indents the contents of list items by four spaces per level, as Python-Markdown requires."""
    columns = []  # where the text of each open item starts
    in_code = False
    for line in lines:
        text = line.lstrip(" ")
        if not text:
            yield line
            continue
        while columns and len(line) - len(text) < columns[-1]:
            columns.pop()
        start = columns[-1] if columns else 0
        yield "    " * len(columns) + line[start:]
        if text.startswith("```"):
            in_code = not in_code
        item = LIST_ITEM.match(line)
        if item and not in_code:
            columns.append(item.end())


def on_post_page(output, page, config):
    # The theme downloads Mermaid from a CDN unless it is already loaded. It is large, so only pages with diagrams get it.
    if 'class="mermaid"' not in output:
        return output
    return output.replace("</head>", f'<script src="{path_to_top(page)}assets/mermaid.js"></script></head>', 1)

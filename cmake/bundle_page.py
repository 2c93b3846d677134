"""Makes the table of pkg/apiserver/dashboard/files.h: bundle_page.py ESBUILD MODULES UI_DIR OUTPUT.c"""

import gzip
import hashlib
import subprocess
import sys
from pathlib import Path

SENT_MAX = 200 * 1024
FILES = ("index.html", "icon.svg", "app.css", "app.js", "terminal.js")
TYPES = {".html": "text/html", ".svg": "image/svg+xml", ".css": "text/css", ".js": "text/javascript"}


def content(esbuild: str, modules: str, source: Path) -> bytes:
    """A file, with all that it imports. The terminal is fetched when a shell is opened."""
    if source.suffix not in (".js", ".css"):
        return source.read_bytes()
    command = [esbuild, source.name, "--bundle", "--minify", "--format=esm", "--external:/ui/*", "--log-level=warning"]
    style = min(Path(modules, "xterm").glob("*/xterm.css"))  # its folder differs between releases
    command.append(f"--alias:xterm-style={style}")
    return subprocess.check_output(command, cwd=source.parent, env={"NODE_PATH": modules})


def main() -> None:
    esbuild, modules, folder, output = sys.argv[1:]
    arrays, rows, sent = "", "", 0
    for index, name in enumerate(FILES):
        source = Path(folder, name)
        plain = content(esbuild, modules, source)
        packed = gzip.compress(plain, mtime=0)
        tag = hashlib.sha256(plain).hexdigest()[:32]
        sent += len(packed)
        lines = ",\n".join(",".join(map(str, packed[at : at + 32])) for at in range(0, len(packed), 32))
        arrays += f"static const unsigned char file{index}[] = {{\n{lines}}};\n"
        rows += f'{{"{name}", "{TYPES[source.suffix]}; charset=utf-8", "W/\\"{tag}\\"", '
        rows += f"file{index}, {len(packed)}, {len(plain)}}},\n"
    if sent > SENT_MAX:
        sys.exit(f"the page has {sent} bytes as it is sent, and may have {SENT_MAX}")
    table = f"const struct page_file page_files[] = {{\n{rows}{{0}}}};\n"
    Path(output).write_text(f'#include "dashboard/files.h"\n{arrays}{table}')


if __name__ == "__main__":
    main()

"""Makes the table of pkg/apiserver/dashboard/files.h: bundle_page.py ESBUILD MODULES UI_DIR OUTPUT.c

Each import() in ui/ and each style sheet becomes a file of its own, which the browser loads on demand.
"""

import gzip
import hashlib
import json
import subprocess
import sys
import tempfile
from pathlib import Path

FIRST_SCREEN_MAX = 200 * 1024  # before compression
TYPES = {".html": "text/html", ".svg": "image/svg+xml", ".css": "text/css", ".js": "text/javascript"}
OPTIONS = "--bundle --splitting --minify --format=esm --log-level=warning --outdir=out --metafile=meta.json"


def bundle(esbuild: str, modules: str, folder: Path) -> tuple[dict[str, bytes], list[str]]:
    """Returns the scripts and style sheets by name, and the names of the scripts that app.js needs to start."""
    style = min(Path(modules, "xterm").glob("*/xterm.css"))  # its folder differs between releases
    with tempfile.TemporaryDirectory() as work:
        # The names of chunks depend on the paths of their sources, and must not depend on where the build runs.
        Path(work, "ui").symlink_to(folder.resolve())
        Path(work, "node_modules").symlink_to(modules)
        entries = ["ui/app.js", *sorted(f"ui/{sheet.name}" for sheet in folder.glob("*.css"))]
        alias = f"--alias:xterm-style={style.relative_to(modules)}"
        subprocess.check_call([esbuild, *entries, *OPTIONS.split(), "--preserve-symlinks", alias], cwd=work)
        files = {path.name: path.read_bytes() for path in Path(work, "out").iterdir()}
        imports = json.loads(Path(work, "meta.json").read_text())["outputs"]["out/app.js"]["imports"]
    return files, [Path(entry["path"]).name for entry in imports if entry["kind"] == "import-statement"]


def c_table(files: dict[str, bytes]) -> str:
    arrays, rows = "", ""
    for index, (name, plain) in enumerate(sorted(files.items())):
        packed = gzip.compress(plain, mtime=0)
        tag = hashlib.sha256(plain).hexdigest()[:32]
        lines = ",\n".join(",".join(map(str, packed[at : at + 32])) for at in range(0, len(packed), 32))
        arrays += f"static const unsigned char file{index}[] = {{\n{lines}}};\n"
        rows += f'{{"{name}", "{TYPES[Path(name).suffix]}; charset=utf-8", "W/\\"{tag}\\"", '
        rows += f"file{index}, {len(packed)}, {len(plain)}}},\n"
    return f'#include "dashboard/files.h"\n{arrays}const struct page_file page_files[] = {{\n{rows}{{0}}}};\n'


def main() -> None:
    esbuild, modules, folder, output = sys.argv[1:]
    files, chunks = bundle(esbuild, modules, Path(folder))
    # Preloading saves the round trip in which the browser would learn of the chunks from app.js.
    preloads = "".join(f'  <link rel="modulepreload" href="/ui/{name}">\n' for name in chunks)
    files["index.html"] = Path(folder, "index.html").read_text().replace("</head>", f"{preloads}</head>").encode()
    files["icon.svg"] = Path(folder, "icon.svg").read_bytes()
    size = sum(len(files[name]) for name in ("index.html", "icon.svg", "app.css", "app.js", *chunks))
    if size > FIRST_SCREEN_MAX:
        sys.exit(f"the dashboard's first screen has {size} bytes, more than {FIRST_SCREEN_MAX}: see ui/screens.js")
    Path(output).write_text(c_table(files))


if __name__ == "__main__":
    main()

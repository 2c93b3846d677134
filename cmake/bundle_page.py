"""Makes the table of pkg/feature/dashboard/files.h: bundle_page.py ESBUILD MODULES UI_DIR OUTPUT.c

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
OVERVIEW_PANELS = ("graphs-figures.js", "graphs.css", "diagnosis.js", "diagnosis.css")
TYPES = {".html": "text/html", ".svg": "image/svg+xml", ".css": "text/css", ".js": "text/javascript"}
OPTIONS = "--bundle --splitting --minify --format=esm --log-level=warning --outdir=out --metafile=meta.json"


def bundle(esbuild: str, modules: str, folder: Path) -> tuple[dict[str, bytes], dict[str, list[str]]]:
    """Returns the scripts and style sheets by name, and for each entry point its file and the chunks that it needs."""
    style = min(Path(modules, "xterm").glob("*/xterm.css"))  # its folder differs between releases
    with tempfile.TemporaryDirectory() as work:
        # The names of chunks depend on the paths of their sources, and must not depend on where the build runs.
        Path(work, "ui").symlink_to(folder.resolve())
        Path(work, "node_modules").symlink_to(modules)
        entries = ["ui/app.js", *sorted(f"ui/{sheet.name}" for sheet in folder.glob("*.css"))]
        alias = f"--alias:xterm-style={style.relative_to(modules)}"
        subprocess.check_call([esbuild, *entries, *OPTIONS.split(), "--preserve-symlinks", alias], cwd=work)
        files = {path.name: path.read_bytes() for path in Path(work, "out").iterdir()}
        outputs = json.loads(Path(work, "meta.json").read_text())["outputs"]
    needs = {}
    for path, output in outputs.items():
        if "entryPoint" in output:
            chunks = [entry["path"] for entry in output["imports"] if entry["kind"] == "import-statement"]
            needs[Path(output["entryPoint"]).name] = [Path(file).name for file in (path, *chunks)]
    return files, needs


def c_table(files: dict[str, bytes]) -> str:
    arrays, rows = "", ""
    for index, (name, plain) in enumerate(sorted(files.items())):
        packed = gzip.compress(plain, mtime=0)
        tag = hashlib.sha256(plain).hexdigest()[:32]
        lines = ",\n".join(",".join(map(str, packed[at : at + 32])) for at in range(0, len(packed), 32))
        arrays += f"static const unsigned char file{index}[] = {{\n{lines}}};\n"
        rows += f'{{"{name}", "{TYPES[Path(name).suffix]}; charset=utf-8", "W/\\"{tag}\\"", '
        rows += f"file{index}, {len(packed)}, {len(plain)}}},\n"
    return f'#include "http/extension.h"\n{arrays}const struct api_file page_files[] = {{\n{rows}{{0}}}};\n'


def main() -> None:
    esbuild, modules, folder, output = sys.argv[1:]
    files, needs = bundle(esbuild, modules, Path(folder))
    # Preloading saves the round trip in which the browser would learn of the chunks from app.js.
    preloads = "".join(f'  <link rel="modulepreload" href="/ui/{name}">\n' for name in needs["app.js"][1:])
    files["index.html"] = Path(folder, "index.html").read_text().replace("</head>", f"{preloads}</head>").encode()
    files["icon.svg"] = Path(folder, "icon.svg").read_bytes()
    first = {name for entry in ("app.js", "app.css", *OVERVIEW_PANELS) for name in needs[entry]}
    size = sum(len(files[name]) for name in ("index.html", "icon.svg", *first))
    if size > FIRST_SCREEN_MAX:
        sys.exit(f"the dashboard's first screen has {size} bytes, more than {FIRST_SCREEN_MAX}: see ui/screens.js")
    Path(output).write_text(c_table(files))


if __name__ == "__main__":
    main()

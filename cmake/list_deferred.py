"""list_deferred.py OUTPUT NM READELF LIBRARY... -- OBJECT...

Writes a line for pkg/lib/base/deferred_stubs.S for each function of the shared libraries that the objects and archives
call. A library of which they use a variable, too, is still loaded at the start.
"""

import os
import re
import subprocess
import sys
from pathlib import Path


def output_of(*command: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, env=os.environ | {"LC_ALL": "C"}).stdout


def main(output: str, nm: str, readelf: str, *files: str) -> None:
    libraries, objects = files[: files.index("--")], files[files.index("--") + 1 :]
    symbols = re.findall(r"^(\S+) (\w)", output_of(nm, "--portability", "--extern-only", *objects), re.MULTILINE)
    wanted = {name for name, kind in symbols if kind == "U"} - {name for name, kind in symbols if kind != "U"}
    lines = []
    for library in libraries:
        (soname,) = re.findall(r"soname: \[(.*)\]", output_of(readelf, "--dynamic", library))
        exported = output_of(nm, "--portability", "--dynamic", "--defined-only", library)
        for name, version in re.findall(r"^(\w+)(?:@@(\S+))? [TWi] ", exported, re.MULTILINE):
            if name in wanted:
                wanted.remove(name)
                lines.append(f'deferred "{soname}", {name}, "{version}"\n')
    Path(output).write_text("".join(lines))


if __name__ == "__main__":
    main(*sys.argv[1:])

"""Makes the binaries of the portable archive independent of the host's libraries.

    relocate.py TREE PACKAGES [LIBRARY...]

Copies the loader and all libraries that the binaries below TREE need, and the given ones, from the unpacked Debian packages
PACKAGES/NAME to TREE/lib. Prints the names of the packages that it took files from.

Each binary then names PREFIX/lib/ld.so as its loader, and that loader searches PREFIX/lib and nothing of the host: not its
library directories, its cache, its preloaded libraries or its NSS modules. Unlike a wrapper script or LD_LIBRARY_PATH, this
keeps /proc/self/exe right, covers dlopen, and is not inherited by containers or by the host's commands. Only strings are
overwritten, with ones of the same length, so the layout of the files stays as the linker made it.
"""

import re
import shutil
import struct
import subprocess
import sys
from pathlib import Path

PREFIX = b"/opt/katena"
LOADER = "ld.so"
PT_INTERP = 3
TRIPLET = rb"[a-z0-9_]+-linux-gnu"


def is_elf(file: Path) -> bool:
    if file.is_symlink() or not file.is_file():
        return False
    with file.open("rb") as stream:
        return stream.read(4) == b"\x7fELF"


def needed(files: list[Path]) -> set[str]:
    dynamic = subprocess.check_output(["readelf", "--dynamic", *files], text=True, env={"PATH": "/usr/bin:/bin"})
    return set(re.findall(r"\(NEEDED\).*\[(.+)\]", dynamic))


def set_loader(file: Path) -> None:
    """For 64-bit little-endian files. Libraries and static binaries name no loader, and stay as they are."""
    path = PREFIX + b"/lib/" + LOADER.encode()
    with file.open("r+b") as stream:
        table, entry_size, count = struct.unpack("<32xQ14xHH", stream.read(58))
        for index in range(count):
            stream.seek(table + index * entry_size)
            kind, offset, size = struct.unpack("<I4xQ16xQ", stream.read(40))
            if kind == PT_INTERP:
                if len(path) >= size:
                    sys.exit(f"{file}: the path of the loader does not fit")
                stream.seek(offset)
                stream.write(path.ljust(size, b"\0"))


def replace(file: Path, pattern: bytes, path: bytes) -> None:
    """Overwrites the C strings that match. Slashes fill up the path, since the code may have their length as a constant."""

    def fill(match: re.Match[bytes]) -> bytes:
        if len(path) > len(match[0]):
            sys.exit(f"{file}: {path!r} does not fit in place of {match[0]!r}")
        return path.rjust(len(match[0]), b"/")

    data, count = re.subn(rb"(?<![\w/])" + pattern + rb"(?=\0)", fill, file.read_bytes())
    if not count:
        sys.exit(f"{file} has no string {pattern!r}")
    file.write_bytes(data)


def confine_loader(loader: Path) -> None:
    replace(loader, rb"(/usr)?/lib/" + TRIPLET + rb"/", PREFIX + b"/lib/")
    # These are too short for the prefix. sysfs has no such files, and nobody can create them.
    replace(loader, rb"(/usr)?/lib/", b"/sys/")
    replace(loader, rb"/etc/ld\.so\.(cache|preload)", b"/sys/none")


def copy_libraries(lib: Path, packages: Path, names: set[str]) -> set[str]:
    """Copies these and what they need in turn. Returns their packages."""
    places = ("*/lib/*-linux-gnu/*.so*", "*/usr/lib/*-linux-gnu/*.so*")
    available = {file.name: file for place in places for file in packages.glob(place)}
    taken: set[str] = set()
    while names:
        if missing := names - available.keys():
            sys.exit(f"no package has {', '.join(sorted(missing))}")
        for name in names:
            shutil.copy(available[name], lib / (LOADER if name.startswith("ld-linux") else name))
        taken |= names
        names = needed([available[name] for name in names]) - taken
    return {available[name].relative_to(packages).parts[0] for name in taken}


def main() -> None:
    tree, packages, lib = Path(sys.argv[1]), Path(sys.argv[2]), Path(sys.argv[1], "lib")
    binaries = [file for file in tree.rglob("*") if is_elf(file)]
    owners = copy_libraries(lib, packages, needed(binaries) | set(sys.argv[3:]))
    for file in binaries:
        set_loader(file)
    confine_loader(lib / LOADER)
    for file in lib.glob("libxtables.so.*"):
        replace(file, rb"/usr/lib/" + TRIPLET + rb"/xtables", PREFIX + b"/lib/xtables")
    print(*sorted(owners), sep="\n")


if __name__ == "__main__":
    main()

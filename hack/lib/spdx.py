"""Prints the contents of the portable archive as an SPDX 2.3 document in JSON.

    spdx.py TREE VERSION [NAME=VERSION...]

Debian's packages are read from TREE/share/doc/packages, and Go modules from the build information in the binaries. The
arguments name what is neither. Licenses are not classified: their texts are in TREE/share/doc.
"""

import json
import os
import re
import sys
import time
import uuid
from pathlib import Path
from typing import Any
from urllib.parse import quote

# The header of Go's build information has 32 bytes. The compiler's version follows, behind its length.
GO_HEADER = re.compile(rb"\xff Go buildinf:.{18}(.)(?=go1)", re.DOTALL)
GO_MODULE = re.compile(rb"^(mod|dep)\t(\S+)\t(v\S+)", re.MULTILINE)


class Contents:
    def __init__(self) -> None:
        self.packages: dict[str, dict[str, Any]] = {}
        self.relationships: set[tuple[str, str, str]] = set()

    def add(self, parent: str, relationship: str, name: str, version: str, purl: str) -> str:
        """Returns the package's identifier."""
        identifier = f"SPDXRef-{uuid.uuid5(uuid.NAMESPACE_URL, purl)}"
        self.packages[identifier] = {
            "SPDXID": identifier,
            "name": name,
            "versionInfo": version,
            "downloadLocation": "NOASSERTION",
            "filesAnalyzed": False,
            "externalRefs": [{"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl", "referenceLocator": purl}],
        }
        self.relationships.add((parent, relationship, identifier))
        return identifier


def package(kind: str, name: str, version: str, qualifiers: str = "") -> tuple[str, str, str]:
    return name, version, f"pkg:{kind}/{quote(name)}@{quote(version)}{qualifiers}"


def add_debian(contents: Contents, archive: str, stanza: str) -> None:
    fields = dict(line.split(": ", 1) for line in stanza.splitlines())
    name, version = fields["Package"], fields["Version"]
    binary = contents.add(archive, "CONTAINS", *package("deb/debian", name, version, f"?arch={fields['Architecture']}"))
    source, _, own_version = fields.get("Source", name).partition(" ")
    contents.add(binary, "GENERATED_FROM", *package("deb/debian", source, own_version.strip("()") or version, "?arch=source"))
    for linked, its_version in re.findall(r"(\S+) \(= (\S+)\)", stanza):  # Built-Using
        contents.add(binary, "STATIC_LINK", *package("deb/debian", linked, its_version, "?arch=source"))


def add_go(contents: Contents, archive: str, binary: bytes) -> None:
    header = GO_HEADER.search(binary)
    if not header:
        return
    owner, relationship = archive, "CONTAINS"
    for kind, name, version in GO_MODULE.findall(binary, header.end(), binary.index(b"\nbuild\t", header.end())):
        identifier = contents.add(owner, relationship, *package("golang", name.decode(), version.decode()))
        if kind == b"mod":
            owner, relationship = identifier, "STATIC_LINK"
    compiler = binary[header.end() : header.end() + header[1][0]].decode()
    contents.add(owner, relationship, *package("golang", "stdlib", compiler.split()[0].removeprefix("go")))


def document(name: str, contents: Contents) -> dict[str, Any]:
    created = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(int(os.environ["SOURCE_DATE_EPOCH"])))
    return {
        "spdxVersion": "SPDX-2.3",
        "dataLicense": "CC0-1.0",
        "SPDXID": "SPDXRef-DOCUMENT",
        "name": name,
        "documentNamespace": uuid.uuid5(uuid.NAMESPACE_URL, " ".join([created, *contents.packages])).urn,
        "creationInfo": {"created": created, "creators": ["Tool: katena-package"]},
        "packages": list(contents.packages.values()),
        "relationships": [
            {"spdxElementId": parent, "relationshipType": kind, "relatedSpdxElement": child}
            for parent, kind, child in sorted(contents.relationships)
        ],
    }


def main() -> None:
    tree, contents = Path(sys.argv[1]), Contents()
    archive = contents.add("SPDXRef-DOCUMENT", "DESCRIBES", *package("generic", "katena", sys.argv[2]))
    for other in sys.argv[3:]:
        contents.add(archive, "CONTAINS", *package("generic", *other.split("=")))
    for stanza in (tree / "share/doc/packages").read_text().strip().split("\n\n"):
        add_debian(contents, archive, stanza)
    for file in sorted(tree.glob("libexec/*/*")):
        add_go(contents, archive, file.read_bytes())
    print(json.dumps(document(tree.name, contents), indent=1))


if __name__ == "__main__":
    main()

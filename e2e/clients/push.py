#!/usr/bin/env python3
"""Puts an image into a registry: push.py URL REPOSITORY TAG ARCHIVE WORD.

It is that of the archive (the format of `docker save`) with one more layer, in which /word has the word. Like most, it
is there for several platforms.
"""
import gzip
import hashlib
import io
import json
import sys
import tarfile
import urllib.request

OCI = "application/vnd.oci.image."
url, repository, tag, path, word = sys.argv[1:]
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def digest(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def put(where, kind, data):
    opener.open(urllib.request.Request(where, data, {"Content-Type": OCI + kind}, method="PUT"))
    return {"mediaType": OCI + kind, "size": len(data), "digest": digest(data)}


def put_blob(kind, data):
    place = opener.open(f"{url}/v2/{repository}/blobs/uploads/", b"").headers["Location"]
    return put(f"{place}&digest={digest(data)}", kind, data)


def put_document(kind, name=None, **members):
    data = json.dumps({"schemaVersion": 2, "mediaType": OCI + kind, **members}).encode()
    return put(f"{url}/v2/{repository}/manifests/{name or digest(data)}", kind, data)


def word_layer():
    out, entry = io.BytesIO(), tarfile.TarInfo("word")
    entry.size = len(word)
    with tarfile.open(fileobj=out, mode="w") as layer:
        layer.addfile(entry, io.BytesIO(word.encode()))
    return out.getvalue()


def main():
    with tarfile.open(path) as archive:
        files = {member.name: archive.extractfile(member).read() for member in archive}
    entry = json.loads(files["manifest.json"])[0]
    config, layers = json.loads(files[entry["Config"]]), [*(files[name] for name in entry["Layers"]), word_layer()]
    config["rootfs"]["diff_ids"] = [digest(layer) for layer in layers]
    packed = [put_blob("layer.v1.tar+gzip", gzip.compress(layer, 1, mtime=0)) for layer in layers]
    choices = []
    for machine in "386", config["architecture"]:
        own = put_blob("config.v1+json", json.dumps({**config, "architecture": machine}).encode())
        manifest = put_document("manifest.v1+json", config=own, layers=packed)
        choices.append({**manifest, "platform": {"os": "linux", "architecture": machine}})
    put_document("index.v1+json", tag, manifests=choices)


main()

"""corrupt.py URL DATA_DIR COMMAND...: a client for long/corruptions.

fill          creates the objects
damage SEED   changes one place that is in use in a file of the chain
read          exits with 1 after an error, and with 3 after a wrong answer
"""

import contextlib
import json
import os
import random
import ssl
import sys
import urllib.error
import urllib.request
from pathlib import Path

OBJECTS = 120
PATH = "/api/v1/namespaces/default/configmaps"
SECTOR = 512


def value(number):
    return f"value-{number}-" * (1 + number % 7 * number)


def connect(url, data_dir):
    context = ssl.create_default_context(cafile=data_dir / "pki/ca.crt")
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
    headers = {"Authorization": "Bearer " + os.environ["TOKEN"], "Content-Type": "application/json"}

    def call(path, body=None):
        request = urllib.request.Request(url + path, body and json.dumps(body).encode(), headers)
        with opener.open(request, timeout=10) as response:
            return json.load(response)

    return call


def damage(data_dir, seed):
    draw = random.Random(seed)
    chain = data_dir / "chain"
    segments = [path for path in sorted(chain.glob("log-0*.seg")) if path.read_bytes().strip(b"\0")]
    path = chain / "data.mdb" if draw.random() < 0.8 or not segments else draw.choice(segments)
    data = path.read_bytes()
    used = [at for at in range(0, len(data), SECTOR) if data[at : at + SECTOR] != bytes(SECTOR)]
    at = draw.choice(used)
    kind = draw.choice(["flip", "flip", "zeros", "garbage", "misdirected"])
    if kind == "flip":
        at += draw.randrange(SECTOR)
        new = bytes([data[at] ^ 1 << draw.randrange(8)])
    elif kind == "misdirected":
        source = draw.choice(used)
        new = data[source : source + SECTOR]
    else:
        new = bytes(SECTOR) if kind == "zeros" else draw.randbytes(SECTOR)
    with path.open("r+b") as file:
        os.pwrite(file.fileno(), new, at)
    print(f"seed {seed}: {kind} at {at} of {path.name}")


def wrong(what):
    print("wrong answer:", what)
    sys.exit(3)


def read(call):
    expected = {f"o-{n}": {"v": value(n)} for n in range(OBJECTS)}
    try:
        for name in random.sample(sorted(expected), 5):
            if call(f"{PATH}/{name}")["data"] != expected[name]:
                wrong(name)
        listed = [(i["metadata"]["name"], i["data"]) for i in call(PATH)["items"] if i["metadata"]["name"][0] == "o"]
    except urllib.error.HTTPError as error:
        if error.code < 429:
            wrong(error)
        sys.exit(str(error))
    if listed != sorted(expected.items()):
        wrong(f"a list of {len(listed)}")


def main(url, data_dir, command, *arguments):
    if command == "damage":
        with contextlib.suppress(FileNotFoundError):  # the node is replacing its files
            damage(Path(data_dir), int(arguments[0]))
        return
    call = connect(url, Path(data_dir))
    if command == "fill":
        for n in range(OBJECTS):
            call(PATH, {"metadata": {"name": f"o-{n}"}, "data": {"v": value(n)}})
    else:
        read(call)


main(*sys.argv[1:])

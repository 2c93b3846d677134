"""Usage: revoke.py HOST PORT CERT KEY COMMAND...

Prints the status of a request before and after COMMAND, on one connection. It uses the twin of the certificate: the same
content with the other valid ECDSA signature, and so another fingerprint.
"""

import http.client
import ssl
import subprocess
import sys
from pathlib import Path

P256_ORDER = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551


def split(der: bytes) -> tuple[bytes, bytes]:
    """The content of the first DER value, and what follows it."""
    extra = der[1] & 0x7F if der[1] & 0x80 else 0
    end = 2 + extra + (int.from_bytes(der[2 : 2 + extra], "big") if extra else der[1])
    return der[2 + extra : end], der[end:]


def wrap(tag: int, content: bytes) -> bytes:
    size = len(content).to_bytes((len(content).bit_length() + 7) // 8, "big")
    return bytes([tag] if len(content) < 0x80 else [tag, 0x80 | len(size)]) + size + content


def twin(der: bytes) -> bytes:
    body = split(der)[0]
    signature = split(split(body)[1])[1]
    r, rest = split(split(split(signature)[0][1:])[0])
    s = P256_ORDER - int.from_bytes(split(rest)[0], "big")
    numbers = wrap(2, r) + wrap(2, s.to_bytes(s.bit_length() // 8 + 1, "big"))
    return wrap(0x30, body[: -len(signature)] + wrap(3, b"\0" + wrap(0x30, numbers)))


def status(connection: http.client.HTTPSConnection) -> int:
    connection.request("GET", "/api")
    response = connection.getresponse()
    response.read()
    return response.status


def main() -> None:
    host, port, cert, key, *command = sys.argv[1:]
    Path("twin.crt").write_text(ssl.DER_cert_to_PEM_cert(twin(ssl.PEM_cert_to_DER_cert(Path(cert).read_text()))))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.load_cert_chain("twin.crt", key)
    connection = http.client.HTTPSConnection(host, int(port), context=context)
    before = status(connection)
    assert connection.sock
    subprocess.run(command, check=True, stdout=sys.stderr)
    print(before, status(connection))


main()

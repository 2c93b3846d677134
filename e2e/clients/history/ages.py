"""ages.py HOST PORT FROM UNTIL COUNT: see ages_write in ages.sh. Each write has a block of its own."""

import http.client
import json
import ssl
import struct
import sys
import time

PATH = "/api/v1/namespaces/default/configmaps/busy"
TRIES = 600


def write(connection: http.client.HTTPSConnection, value: str) -> None:
    """Tries again while the node renews its certificates, or has no room for it."""
    body = json.dumps({"data": {"value": value}})
    for _ in range(TRIES):
        try:
            connection.request("PATCH", PATH, body, {"Content-Type": "application/merge-patch+json"})
            response = connection.getresponse()
            why = response.read().decode()
            if response.status == http.HTTPStatus.OK:
                return
        except (OSError, http.client.HTTPException) as error:
            why = str(error)
            connection.close()
        time.sleep(0.1)
    sys.exit(f"write {value} failed: {why}")


def main() -> None:
    port, first, last, count = map(int, sys.argv[2:])
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE  # this program has the real clock
    context.load_cert_chain("client.pem")
    connection = http.client.HTTPSConnection(sys.argv[1], port, context=context, timeout=60)
    for day in range(first, last + 1):
        with open("ahead", "r+b") as ahead:
            ahead.write(struct.pack("q", day * 86400 * 1000000))
        for number in range(count):
            write(connection, f"{day}.{number}")


main()

"""outage.py HOST PORT CA FILE: requests /readyz over new connections, and prints the longest time between two answers.

It creates FILE after the first answer, and ends with the first answer after FILE is removed.
"""

import http.client
import itertools
import pathlib
import ssl
import sys
import time

PAUSE_S = 0.02
TIMEOUT_S = 0.25  # TCP itself would repeat a lost SYN only after a second


def answers(host: str, port: int, context: ssl.SSLContext) -> bool:
    connection = http.client.HTTPSConnection(host, port, context=context, timeout=TIMEOUT_S)
    try:
        connection.request("GET", "/readyz")
        return connection.getresponse().status == http.HTTPStatus.OK
    except (OSError, http.client.HTTPException):
        return False
    finally:
        connection.close()


def main() -> None:
    host, port, ca, file = sys.argv[1:]
    context = ssl.create_default_context(cafile=ca)
    running = pathlib.Path(file)
    answered: list[float] = []
    while not answered or running.exists():
        while not answers(host, int(port), context):
            time.sleep(PAUSE_S)
        if not answered:
            running.touch()
        answered.append(time.monotonic())
        time.sleep(PAUSE_S)
    print(f"{max(after - before for before, after in itertools.pairwise(answered)):.2f}")


main()

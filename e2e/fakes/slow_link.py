"""A link that takes its time, for kernels without netem: slow_link.py MILLISECONDS NAME NAME [KBIT/S]. It makes two
interfaces, and what is sent into one comes out of the other that much later. With a rate, each direction queues packets
for up to QUEUE_S, and drops further ones. It ends when one of the interfaces is removed."""

import errno
import fcntl
import heapq
import os
import select
import struct
import sys
import time

TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x2, 0x1000
QUEUE_S = 2


def interface(name: str) -> int:
    fd = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(fd, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP | IFF_NO_PI))
    return fd


def carry(delay_s: float, one: int, other: int, byte_s: float) -> None:
    under_way: list[tuple[float, int, bytes]] = []
    busy_until = {one: 0.0, other: 0.0}
    while True:
        wait_s = max(0, under_way[0][0] - time.monotonic()) if under_way else None
        try:
            for fd in select.select([one, other], [], [], wait_s)[0]:
                packet, now = os.read(fd, 65536), time.monotonic()
                if busy_until[fd] < now + QUEUE_S:
                    busy_until[fd] = max(busy_until[fd], now) + len(packet) * byte_s
                    heapq.heappush(under_way, (busy_until[fd] + delay_s, other if fd == one else one, packet))
            while under_way and under_way[0][0] <= time.monotonic():
                os.write(*heapq.heappop(under_way)[1:])
        except OSError as error:
            if error.errno != errno.EIO:  # that one is only down
                return


seconds_per_byte = 8 / (1000 * int(sys.argv[4])) if len(sys.argv) > 4 else 0
carry(int(sys.argv[1]) / 1000, interface(sys.argv[2]), interface(sys.argv[3]), seconds_per_byte)

"""A link that takes its time, for kernels without netem: slow_link.py MILLISECONDS NAME NAME. It makes two interfaces,
and what is sent into one comes out of the other that much later. It ends when one of them is removed."""

import collections
import errno
import fcntl
import os
import select
import struct
import sys
import time

TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x2, 0x1000


def interface(name: str) -> int:
    fd = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(fd, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP | IFF_NO_PI))
    return fd


def carry(delay_s: float, one: int, other: int) -> None:
    under_way: collections.deque[tuple[float, int, bytes]] = collections.deque()
    while True:
        wait_s = max(0, under_way[0][0] - time.monotonic()) if under_way else None
        try:
            for fd in select.select([one, other], [], [], wait_s)[0]:
                under_way.append((time.monotonic() + delay_s, other if fd == one else one, os.read(fd, 65536)))
            while under_way and under_way[0][0] <= time.monotonic():
                os.write(*under_way.popleft()[1:])
        except OSError as error:
            if error.errno != errno.EIO:  # that one is only down
                return


carry(int(sys.argv[1]) / 1000, interface(sys.argv[2]), interface(sys.argv[3]))

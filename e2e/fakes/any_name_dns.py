"""A DNS server at port 53 of the given address that answers every question with the address 192.0.2.1."""

import socket
import struct
import sys

server = socket.socket(type=socket.SOCK_DGRAM)
server.bind((sys.argv[1], 53))
while True:
    query, client = server.recvfrom(1500)
    question = query[12 : query.index(0, 12) + 5]
    record = struct.pack("!HHHIH", 0xC00C, 1, 1, 30, 4) + socket.inet_aton("192.0.2.1")
    server.sendto(query[:2] + struct.pack("!5H", 0x8180, 1, 1, 0, 0) + question + record, client)

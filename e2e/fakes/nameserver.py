#!/usr/bin/env python3
"""A name server that knows one name: nameserver.py ADDRESS[:PORT] NAME ANSWER. It answers questions for its IPv4 address
over UDP, and says of all others that there is no such name."""
import socket
import struct
import sys

address, name, answer = sys.argv[1:]
wire = b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"
server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
host, _, port = address.partition(":")
server.bind((host, int(port or 53)))
while True:
    query, client = server.recvfrom(4096)
    end = query.index(b"\0", 12) + 5
    question = query[12:end]
    known = question[:-4].lower() == wire
    records = b""
    if known and question[-4:] == struct.pack(">HH", 1, 1):
        records = b"\xc0\x0c" + struct.pack(">HHIH", 1, 1, 60, 4) + socket.inet_aton(answer)
    flags = 0x8180 if known else 0x8183
    head = query[:2] + struct.pack(">HHHHH", flags, 1, 1 if records else 0, 0, 0)
    server.sendto(head + question + records, client)

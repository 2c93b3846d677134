"""What the plug-ins of the tests share: gRPC's own server, and protobuf by the numbers of the published interfaces."""

from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from inspect import isgeneratorfunction
from itertools import islice
from typing import Any

import grpc  # type: ignore

Message = dict[int, list[Any]]


def read_number(data: Iterator[int]) -> int:
    byte = next(data, 0)
    return byte if byte < 128 else byte - 128 + (read_number(data) << 7)


def number(value: int) -> bytes:
    return bytes([value]) if value < 128 else bytes([value % 128 + 128]) + number(value >> 7)


def decode(message: bytes) -> Message:
    fields: Message = defaultdict(list)
    data = iter(message)
    while tag := read_number(data):
        value = read_number(data)
        fields[tag >> 3].append(bytes(islice(data, value)) if tag & 7 else value)
    return fields


def text(message: Message, index: int) -> str:
    return b"".join(message[index]).decode()


def pairs(message: Message, index: int) -> dict[str, str]:
    return {text(pair, 1): text(pair, 2) for pair in map(decode, message[index])}


def field(index: int, value: int | str | bytes) -> bytes:
    if isinstance(value, int):
        return number(index << 3) + number(value)
    data = value.encode() if isinstance(value, str) else value
    return number(index << 3 | 2) + number(len(data)) + data


def handler(method: Callable[[Message], Any]) -> Any:
    kind = grpc.unary_stream_rpc_method_handler if isgeneratorfunction(method) else grpc.unary_unary_rpc_method_handler

    def call(request: bytes, context: Any) -> Any:
        try:
            return method(decode(request)) or b""
        except ValueError as refusal:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, str(refusal))

    return kind(call)


def serve(socket: str, service: str, **methods: Callable[[Message], Any]) -> Any:
    handlers = grpc.method_handlers_generic_handler(service, {name: handler(m) for name, m in methods.items()})
    server = grpc.server(ThreadPoolExecutor(4), handlers=[handlers])
    server.add_insecure_port(f"unix:{socket}")
    server.start()
    return server

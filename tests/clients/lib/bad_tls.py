"""TLS gone wrong, for `hostile --tls`: one flight of a handshake or of the first requests is damaged, cut, doubled or followed by
a flood, or the client leaves without waiting."""

import contextlib
import random
import socket
import ssl
import struct

REQUEST = struct.pack(">ihhih", 10, 18, 0, 1, -1)


def spoil(rand, data):
    at = rand.randrange(len(data))
    flipped = data[:at] + bytes([data[at] ^ 1 << rand.randrange(8)]) + data[at + 1 :]
    return rand.choice((flipped, flipped, data[:at], data, data * 2, data + rand.randbytes(200_000), data[:3] + b"\xff\xff" + data[5:]))


def one(rand, sock, context):
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    tls = context.wrap_bio(incoming, outgoing, server_hostname="localhost")
    good = rand.randrange(4)
    while True:
        with contextlib.suppress(ssl.SSLWantReadError):
            tls.write(REQUEST * rand.randrange(1, 100))
        flight = outgoing.read()
        if flight and not good:
            break
        good -= bool(flight)
        sock.sendall(flight)
        answer = sock.recv(1 << 16)
        if not answer:
            raise ConnectionError("a sound handshake was closed")
        incoming.write(answer)
    with contextlib.suppress(ConnectionError):
        sock.sendall(spoil(rand, flight))
        if rand.random() < 0.5:
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            return
        with contextlib.suppress(OSError):  # it may be reset by now
            sock.shutdown(socket.SHUT_WR)
        while sock.recv(1 << 16):  # the broker has to end it
            pass


def many(port, context, count, seed):
    """Each from a loopback address of its own, since one whose logins keep failing is made to wait."""
    rand = random.Random(seed)
    for i in range(count):
        context.maximum_version = rand.choice((ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3))
        with socket.create_connection(("127.0.0.1", port), 60, (f"127.0.1.{1 + i % 250}", 0)) as sock:
            one(rand, sock, context)

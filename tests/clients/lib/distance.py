"""A loopback proxy in front of one broker, which makes it distant, slow, older or another vendor's, and records the requests.

It models a link's delay and bandwidth, but not TCP's windows or lost packets. The broker has to advertise the proxy's address.
"""

import collections
import contextlib
import queue
import socket
import struct
import threading
import time
import types

from . import spec
from .wait import free_port

# `waited`: the connection had no other request under way, so this one cost a round trip of its own.
Request = collections.namedtuple("Request", "api version client body waited time")
OTHER = types.SimpleNamespace(name="other")  # an API that Kafka does not have


class Proxy:
    def __init__(self, apis):
        self.apis, self.port, self.behind = apis, free_port(), None
        self.bootstrap = f"127.0.0.1:{self.port}"
        self.delay, self.rate = 0.0, 1e9  # seconds of a round trip; bytes per second of all responses
        self.delays = {}  # by client id, in place of `delay`
        self.versions = {}  # the highest version by an API's name; -1: it is not served
        self.changes = {"ApiVersions": self.limit_versions}  # by an API's name, a function that changes its decoded response
        self.requests, self.responses = [], []  # the latter: the API's name, the bytes, and when the last one was sent
        self.busy_until, self.lock = 0.0, threading.Lock()
        self.listener = socket.create_server(("127.0.0.1", self.port))
        threading.Thread(target=self.accept, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def sent(self, name):
        return [r for r in list(self.requests) if r.api.name == name]

    def decoded(self, name):
        return [r.api.request.decode(r.version, r.body) for r in self.sent(name)]

    def limit_versions(self, response):
        most = {self.apis[name].key: version for name, version in self.versions.items()}
        for api in response["ApiKeys"]:
            api["MaxVersion"] = min(api["MaxVersion"], most.get(api["ApiKey"], api["MaxVersion"]))
        response["ApiKeys"] = [api for api in response["ApiKeys"] if api["MaxVersion"] >= 0]

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, client):
        with contextlib.suppress(OSError), client, socket.create_connection(("127.0.0.1", self.behind)) as broker:
            pending, line = {}, queue.SimpleQueue()
            for s in (client, broker):
                s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=self.pass_requests, args=(client, broker, pending), daemon=True).start()
            threading.Thread(target=self.read_responses, args=(broker, pending, line), daemon=True).start()
            while piece := line.get():
                due, data, ended = piece
                time.sleep(max(0, due - time.monotonic()))
                with self.lock:  # what a late wake-up has lost is made up
                    self.busy_until = due = max(self.busy_until, due, time.monotonic() - 0.05) + len(data) / self.rate
                time.sleep(max(0, due - time.monotonic()))
                if ended:
                    self.responses.append((pending.pop(ended[0]).api.name, ended[1], time.monotonic()))
                client.sendall(data)
            client.shutdown(socket.SHUT_RDWR)

    def pass_requests(self, client, broker, pending):
        with contextlib.suppress(OSError), client.makefile("rb") as stream:
            while (head := stream.read(4)) and len(frame := stream.read(size := int.from_bytes(head, "big"))) == size:
                r = spec.Reader(frame)
                api, version, correlation, name = self.apis.get(r.num("h")), r.num("h"), r.num("i"), r.string()
                wanted = api and api.name != "Produce"
                body = frame[r.at + spec.within(version, api.request.flexible) :] if wanted else b""
                pending[correlation] = Request(api or OTHER, version, name, body, not pending, time.monotonic())
                self.requests.append(pending[correlation])
                broker.sendall(head + frame)
        with contextlib.suppress(OSError):
            broker.shutdown(socket.SHUT_RDWR)

    def read_responses(self, broker, pending, line):
        with contextlib.suppress(OSError), broker.makefile("rb") as stream:
            while len(data := stream.read(8)) == 8:
                size, correlation = struct.unpack(">ii", data)
                left, request = size - 4, pending[correlation]
                delay = self.delays.get(request.client, self.delay)
                if change := self.changes.get(request.api.name):
                    body = changed(request, stream.read(left), change)
                    left, data = 0, struct.pack(">ii", len(body) + 4, correlation) + body
                while left and data:
                    line.put((time.monotonic() + delay, data, None))
                    data = stream.read(min(left, int(self.rate / 200)))
                    left -= len(data)
                line.put((time.monotonic() + delay, data, (correlation, size)))
        line.put(None)


def changed(request, body, change):
    api, version, head = request.api, request.version, int(spec.within(request.version, request.api.response.flexible))
    if api.name == "ApiVersions":
        if any(body[:2]):  # an error, which has version 0
            return body
        head = 0
    response = api.response.decode(version, body[head:])
    change(response)
    return body[:head] + api.response.encode(version, response)

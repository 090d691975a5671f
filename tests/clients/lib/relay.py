"""A relay in front of a broker, which sees each request."""

import contextlib
import socket
import struct
import threading


class Relay:
    """Passes connections on to a port of the test's broker, and notes the API of each request.

    `before` is called with that API first. If it raises OSError, the request is never passed on."""

    def __init__(self, port, to):
        self.listener, self.to, self.apis = socket.create_server(("127.0.0.1", port)), to, set()
        self.address, self.before = f"127.0.0.1:{port}", None
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            try:
                near = self.listener.accept()[0]
            except OSError:
                return
            try:
                far = socket.create_connection(("127.0.0.1", self.to))
            except OSError:
                near.close()
                continue
            for ends in ((near, far, True), (far, near, False)):
                ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=self.copy, args=ends, daemon=True).start()

    def copy(self, source, target, requests):
        try:
            while len(size := source.recv(4, socket.MSG_WAITALL)) == 4:
                frame = source.recv(struct.unpack(">i", size)[0], socket.MSG_WAITALL)
                if requests:
                    self.apis.add(api := int.from_bytes(frame[:2], "big"))
                    if before := self.before:
                        before(api)
                target.sendall(size + frame)
            target.shutdown(socket.SHUT_WR)
        except OSError:
            pass

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


class FailingRelay(Relay):
    """It goes `down` at a request of the API `fails_at`. While it is, each request breaks its connection."""

    def __init__(self, port, to):
        super().__init__(port, to)
        self.fails_at, self.down, self.before = None, False, self.judge

    def judge(self, api):
        if self.down or api == self.fails_at:
            self.down = True
            raise OSError

    def copy(self, source, target, requests):
        super().copy(source, target, requests)
        for end in (source, target):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

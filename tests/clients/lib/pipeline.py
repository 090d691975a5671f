"""Many requests at little cost to Python: they are written ahead over many connections, and the responses are read in bulk."""

import contextlib
import socket
import struct
import time

from .wait import Deadline, Timeout

IN_FLIGHT = 64  # requests of a connection


class Lane:
    """One connection, what it has yet to send, and what came."""

    def __init__(self, address, frames):
        self.sock = socket.create_connection(address, 60)
        self.sock.setblocking(False)
        self.frames, self.begun, self.unsent = frames, 0, b""
        self.responses, self.rest = [], b""

    def send(self):
        upto = len(self.responses) + IN_FLIGHT
        self.unsent += b"".join(self.frames[self.begun : upto])
        self.begun = upto
        with contextlib.suppress(BlockingIOError):
            self.unsent = self.unsent[self.sock.send(self.unsent) if self.unsent else 0 :]

    def receive(self):
        try:
            data = self.sock.recv(1 << 18)
        except BlockingIOError:
            return False
        if not data:
            raise ConnectionError("the broker closed the connection")
        data, at = self.rest + data, 0
        while at + 4 <= len(data) and (end := at + 4 + int.from_bytes(data[at : at + 4], "big")) <= len(data):
            self.responses.append(data[at + 8 : end])
            at = end
        self.rest = data[at:]
        return True


def pipelined(broker, key, version, bodies, connections=400):
    """The responses, without their headers, in the order of the requests' bodies. For versions that are not flexible."""
    head = struct.pack(">hhih", key, version, 0, -1)
    frames = [struct.pack(">i", len(head) + len(b)) + head + b for b in bodies]
    n = min(connections, len(frames))
    responses = [None] * len(frames)
    with contextlib.ExitStack() as stack:
        lanes = []
        for i in range(n):
            lanes.append(Lane((broker.host, broker.port), frames[i::n]))
            stack.enter_context(lanes[-1].sock)
        busy, silence = lanes, Deadline(120)
        while busy:
            for lane in busy:
                lane.send()
            time.sleep(0.03)
            if sum(lane.receive() for lane in busy):
                silence = Deadline(120)
            if silence.passed():
                raise Timeout("no response for 120 s")
            busy = [lane for lane in busy if len(lane.responses) < len(lane.frames)]
        for i, lane in enumerate(lanes):
            responses[i::n] = lane.responses
    return responses

"""The HTTP ports take what proxies send (RFC 9110, RFC 9112), and the console works behind a proxy with its own login."""

import base64
import email.utils
import http.client
import http.server
import socket
import threading
import time

from cases.console import token_of
from lib.browser import Browser
from lib.console import Console, keep_up
from lib.results import check, same
from lib.wait import free_port, wait_until


def exchange(port, *pieces):
    """The response to these bytes. Each piece but the first waits for 100 Continue."""
    with socket.create_connection(("127.0.0.1", port), 60) as s, http.client.HTTPResponse(s) as response:
        s.sendall(pieces[0].encode())
        for piece in pieces[1:]:
            same(b"HTTP/1.1 100 Continue\r\n\r\n", s.recv(25), "the interim response")
            s.sendall(piece.encode())
        response.begin()
        return response


def heads(port, path, methods):
    def ask(line):
        return exchange(port, f"{line} HTTP/1.1\r\nHost: localhost\r\n\r\n")

    wait_until(lambda: ask(f"GET {path}").status == 200, 60, path)
    same(200, ask(f"GET http://localhost:{port}{path}").status, "status of a target in absolute form")
    same(200, ask(f"\r\n\r\nGET {path}").status, "status after empty lines")
    refused = ask(f"PATCH {path}")
    same((405, methods), (refused.status, set(refused.getheader("Allow").split(", "))), "status and Allow")
    check(abs(email.utils.parsedate_to_datetime(refused.getheader("Date")).timestamp() - time.time()) < 120, "the Date is wrong")


def console_bodies(c, token):
    def status(name, *chunks, end="0\r\n\r\n"):
        head = f"POST /api/{name} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nExpect: 100-continue\r\n"
        return exchange(c.port, head + "Transfer-Encoding: chunked\r\n\r\n", "".join(f"{len(k):x}\r\n{k}\r\n" for k in chunks) + end).status

    same(200, status("login", '{"token":', f'"{token}"}}'), "status of a chunked body")
    same(400, status("login", "{}", end="x\r\n"), "status of a malformed chunk")
    same(413, status("login", "{}", " " * 5000), "status beyond the limit before signing in")
    same((200, 413), (status("topics", "{}", " " * 5000), status("topics", "{}", " " * 300000)), "statuses at the usual limit")
    same("POST", c.request("GET", "/api/topics")[1]["Allow"], "Allow of the API")
    same(421, exchange(c.port, "GET http://other.example/ HTTP/1.1\r\nHost: localhost\r\n\r\n").status, "status for a foreign target")


def basic_login(ctx, c, token):
    class Proxy(http.server.BaseHTTPRequestHandler):
        def forward(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            status, headers, text = 401, {"WWW-Authenticate": 'Basic realm="proxy"'}, b""
            if self.headers["Authorization"] == f"Basic {base64.b64encode(b'ann:secret').decode()}":
                status, headers, text = c.request(self.command, self.path, body, dict(self.headers))
            self.send_response_only(status)
            for name, value in headers.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(text)

        do_GET = do_POST = forward

    port = free_port()
    with http.server.ThreadingHTTPServer(("127.0.0.1", port), Proxy) as proxy, Browser(ctx.tmp / "chromium") as b:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        try:
            b.goto(f"http://ann:secret@127.0.0.1:{port}/login")  # the browser remembers the password
            b.sees("Page not found")
            b.run(f"localStorage.setItem('sluice-session', '{c.ask('login', token=token)['session']}')")
            b.goto(f"http://127.0.0.1:{port}/")
            b.sees("Sign out")
        finally:
            proxy.shutdown()


def run(ctx):
    if ctx.upstream:
        return
    c, metrics, registry = Console(), free_port(), free_port()
    ports = {"console": c.port, "metrics": metrics, "registry": registry}
    broker = ctx.broker({f"sluice.{name}.listener": f"127.0.0.1:{port}" for name, port in ports.items()})
    keep_up(broker)
    ctx.results.run("proxies/console", lambda: heads(c.port, "/", {"GET", "HEAD"}), ctx.logs)
    ctx.results.run("proxies/metrics", lambda: heads(metrics, "/metrics", {"GET", "HEAD"}), ctx.logs)
    ctx.results.run("proxies/registry", lambda: heads(registry, "/config", {"GET", "HEAD", "PUT", "DELETE"}), ctx.logs)
    ctx.results.run("proxies/console-bodies", lambda: console_bodies(c, token_of(broker)), ctx.logs)
    ctx.results.run("proxies/basic-login", lambda: basic_login(ctx, c, token_of(broker)), ctx.logs)
    broker.stop()

"""Takes plaintext connections and carries each over TLS to a test's broker: tls_relay.py PORT BROKER_PORT CA PEM, on loopback."""

import asyncio
import contextlib
import resource
import ssl
import sys


async def carry(reader, writer):
    with contextlib.suppress(OSError):
        while data := await reader.read(1 << 16):
            writer.write(data)
            await writer.drain()
    writer.close()


async def main(port, broker_port, ca, pem):
    context = ssl.create_default_context(cafile=ca)
    context.load_cert_chain(pem)

    async def serve(reader, writer):
        with contextlib.suppress(OSError), contextlib.closing(writer):
            first = await reader.read(1 << 16)
            back, onward = await asyncio.open_connection("127.0.0.1", broker_port, ssl=context)
            onward.write(first)
            await asyncio.gather(carry(reader, onward), carry(back, writer))

    server = await asyncio.start_server(serve, "127.0.0.1", port, backlog=4096)
    await server.serve_forever()


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    asyncio.run(main(*sys.argv[1:]))

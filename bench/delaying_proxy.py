"""A proxy that delays each HTTP request to a local server, as the distance to an object store would."""

import contextlib
import fcntl
import os
import select
import socket
import threading
import time

PIPE_BYTES = 1 << 20


class DelayingProxy:
    """Forwards 127.0.0.1:`port` to 127.0.0.1:`target`. The kernel moves the bytes, so it costs little CPU."""

    def __init__(self, target: int) -> None:
        self.target = target
        self.delay_seconds = 0.0
        self.listener = socket.create_server(("127.0.0.1", 0), backlog=512)
        self.port: int = self.listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        while True:
            client, _ = self.listener.accept()
            threading.Thread(target=self._forward, args=(client,), daemon=True).start()

    def _forward(self, client: socket.socket) -> None:
        reader, writer = os.pipe()
        fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
        # Either side may reset its connection, which ends the other one too.
        with contextlib.suppress(OSError), client, socket.create_connection(("127.0.0.1", self.target)) as server:
            for end in client, server:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            last = server
            while True:
                source = select.select([client, server], [], [])[0][0]
                count = os.splice(source.fileno(), writer, PIPE_BYTES)
                if not count:
                    break
                # Without pipelining, the client's first bytes after a response start a new request.
                if source is client and last is server:
                    time.sleep(self.delay_seconds)
                last = source
                while count:
                    count -= os.splice(reader, (server if source is client else client).fileno(), count)
        os.close(reader)
        os.close(writer)

"""A TCP proxy that cuts, stalls or slows all connections, or cuts or stalls those of one node, which it
identifies by its source address or its client id."""

import selectors
import socket
import struct
import threading
import time

CHUNK = 1 << 16
NODE_NETWORK = "127.0.1."


class FaultProxy:
    """Forwards 127.0.0.1:`port` to 127.0.0.1:`target` until it is told to cut."""

    def __init__(self, target):
        self.target = target
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.lock = threading.Lock()
        self.links = {}  # socket -> its other end
        self.senders = {}  # the client's socket -> its client id
        self.everybody, self.refused = False, set()
        self.limits = {}  # client id -> the size above which its traffic is held
        self.held = {}  # socket -> the bytes read from it; empty for the end of the stream
        self.delay = 0  # the seconds for which all traffic is held
        self.arrivals = {}  # socket -> the time of its last read
        self.selector = selectors.DefaultSelector()
        self.selector.register(self.listener, selectors.EVENT_READ)
        self.wake, self.woken = socket.socketpair()
        self.selector.register(self.woken, selectors.EVENT_READ)
        self.closing = False
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    # What a test does.

    def cut(self, node=None):
        """Breaks and refuses the connections of everybody, or of node `node` alone."""
        with self.lock:
            if node is None:
                self.everybody = True
            else:
                self.refused.add(client_id(node))
        self.wake.send(b"x")

    def hold(self, node, above=0):
        """Stalls a node's connections at their first read of more than `above` bytes. As with TCP,
        the bytes arrive after `heal`."""
        with self.lock:
            self.limits[client_id(node)] = above

    def slow(self, seconds):
        """Delays every read in each direction. With `math.inf`, all connections stall until `heal`."""
        with self.lock:
            self.delay = seconds
        self.wake.send(b"x")

    def heal(self, node=None):
        """Ends all faults, or those of one node."""
        with self.lock:
            if node is None:
                self.everybody, self.refused, self.limits = False, set(), {}
                self.delay = 0
            else:
                self.refused.discard(client_id(node))
                self.limits.pop(client_id(node), None)
        self.wake.send(b"x")

    def close(self):
        self.closing = True
        self.wake.send(b"x")
        self.thread.join()
        self.listener.close()

    # The thread.

    def run(self):
        while not self.closing:
            if self.delay:
                self.release()
            for key, _ in self.selector.select(0.02 if self.delay else None):
                if key.fileobj is self.listener:
                    self.accept()
                elif key.fileobj is self.woken:
                    self.woken.recv(CHUNK)
                    self.break_links()
                    self.release()
                elif key.fileobj in self.links:
                    self.forward(key.fileobj)
        for end in list(self.links):
            self.drop(end)

    def is_cut(self, sender):
        with self.lock:
            return self.everybody or sender in self.refused

    def accept(self):
        client, (host, _) = self.listener.accept()
        sender = client_id(host.removeprefix(NODE_NETWORK)) if NODE_NETWORK in host else None
        if self.is_cut(sender):
            return reset(client)
        try:
            server = socket.create_connection(("127.0.0.1", self.target), timeout=1)
        except OSError:
            return reset(client)
        server.settimeout(None)
        for one, other in ((client, server), (server, client)):
            one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.links[one] = other
            self.selector.register(one, selectors.EVENT_READ)
        self.senders[client] = sender

    def forward(self, end):
        try:
            data = end.recv(CHUNK)
        except OSError:
            data = b""
        if end in self.senders and self.senders[end] is None:
            self.senders[end] = sender_of(data)
            if self.is_cut(self.senders[end]):
                return self.drop(end)
        self.arrivals[end] = time.monotonic()
        if self.is_held(end, data):
            self.held[end] = data
            self.selector.unregister(end)
        else:
            self.deliver(end, data)

    def is_held(self, end, data):
        sender = self.senders.get(end) or self.senders.get(self.links[end])
        with self.lock:
            is_delayed = time.monotonic() - self.arrivals[end] < self.delay
            return is_delayed or max(1, len(data)) > self.limits.get(sender, CHUNK)

    def release(self):
        for end, data in list(self.held.items()):
            if end in self.held and not self.is_held(end, data):
                self.selector.register(end, selectors.EVENT_READ)
                self.deliver(end, self.held.pop(end))

    def deliver(self, end, data):
        if not data:
            return self.drop(end, broken=False)
        try:
            self.links[end].sendall(data)
        except OSError:
            self.drop(end)

    def break_links(self):
        for client, sender in list(self.senders.items()):
            if self.is_cut(sender):
                self.drop(client)

    def drop(self, end, broken=True):
        other = self.links.pop(end, None)
        if other is None:
            return
        self.links.pop(other, None)
        for one in (end, other):
            if self.held.pop(one, None) is None:
                self.selector.unregister(one)
            self.senders.pop(one, None)
            self.arrivals.pop(one, None)
            reset(one) if broken else one.close()


def source_address(node):
    """Returns the loopback address from which a node with gray faults connects."""
    return f"{NODE_NETWORK}{node}"


def client_id(node):
    """What a node calls itself in its requests to others."""
    return f"broker-{node}"


def sender_of(data):
    """The client id of a first request; empty when it cannot be told."""
    if len(data) < 14:
        return ""
    length = struct.unpack(">h", data[12:14])[0]
    return data[14:14 + max(length, 0)].decode(errors="replace")


def reset(connection):
    """Closes with a reset, as a machine does that has gone."""
    try:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    except OSError:
        pass
    connection.close()

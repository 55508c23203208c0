"""Consumer instances and followers of a topic at a gateway, until it is killed; prints a line once all are there.

They wait for records. Once a line comes in, the topic gets one each second, which all of them read; a line
gives the seconds until the last of them had it.

http_readers.py PORT TOPIC INSTANCES FOLLOWERS GROUPS
"""

import json
import selectors
import socket
import sys
import time
import urllib.request

KAFKA = "application/vnd.kafka.v2+json"
BINARY = "application/vnd.kafka.binary.v2+json"


def post(port: int, path: str, body: dict, media_type: str = KAFKA) -> None:
    request = urllib.request.Request(
        f"http://127.0.0.1:{port}{path}", json.dumps(body).encode(), {"Content-Type": media_type})
    urllib.request.urlopen(request).close()


def ask(port: int, path: str, accept: str) -> tuple[socket.socket, bytes]:
    connection = socket.create_connection(("127.0.0.1", port))
    request = f"GET {path} HTTP/1.1\r\nHost: localhost:{port}\r\nAccept: {accept}\r\n\r\n".encode()
    connection.sendall(request)
    return connection, request


def main() -> None:
    port, topic = int(sys.argv[1]), sys.argv[2]
    instances, followers, groups = map(int, sys.argv[3:])
    waiting = selectors.DefaultSelector()
    for number in range(instances):
        group = f"/consumers/readers-{number % groups}"
        post(port, group, {"name": f"reader-{number}", "format": "binary"})
        instance = f"{group}/instances/reader-{number}"
        post(port, f"{instance}/assignments", {"partitions": [{"topic": topic, "partition": 0}]})
        connection, request = ask(port, f"{instance}/records?timeout=10000", BINARY)
        waiting.register(connection, selectors.EVENT_READ, request)
    for _ in range(followers):
        connection, _ = ask(port, f"/topics/{topic}/events", "text/event-stream")
        waiting.register(connection, selectors.EVENT_READ, b"")
    print("ready", flush=True)
    waiting.register(sys.stdin, selectors.EVENT_READ)
    due, lacking = None, set()
    while True:
        if due and time.monotonic() >= due:
            due, lacking = time.monotonic() + 1, set(waiting.get_map())
            post(port, f"/topics/{topic}", {"records": [{"value": "cm9iaW4="}]}, BINARY)
        for key, _ in waiting.select(due and max(0, due - time.monotonic())):
            if key.fileobj is sys.stdin:
                waiting.unregister(sys.stdin)
                due = time.monotonic()
                continue
            if not (answer := key.fileobj.recv(1 << 16)):
                sys.exit("the gateway closed a connection")
            if b'"offset"' in answer and key.fd in lacking:
                lacking.remove(key.fd)
                if not lacking:
                    print(time.monotonic() - (due - 1), flush=True)
            key.fileobj.sendall(key.data)


main()

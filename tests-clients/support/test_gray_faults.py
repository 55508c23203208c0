"""The injected faults take effect, and end."""

import os
import select
import socket
import subprocess
import sys

from fault_proxy import FaultProxy
from gray_faults import GrayFaults
from martlet_server import Server


def spawn(server, code):
    return subprocess.Popen(
        [sys.executable, "-uc", f"import ctypes, os, socket\n{code}"], cwd=server.folder, text=True,
        env=os.environ | server.fault_variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def is_silent(stream):
    return not select.select([stream], [], [], 0.2)[0]


def test_a_disk_hangs_and_fills(tmp_path):
    server = Server(tmp_path / "node")
    faults = GrayFaults(server)
    faults.data.mkdir()
    faults.fill_disk(free=4096)
    faults.hang_disk()
    process = spawn(server, """
file, write = os.open("data/file", os.O_CREAT | os.O_RDWR), ctypes.CDLL(None).pwrite
print(write(file, bytes(5000), 5000, 0), write(file, b"x", 1, 4096))
os.fsync(file)
print(write(file, b"x", 1, 4096))""")
    try:
        assert process.stdout.readline() == "4096 -1\n"
        assert is_silent(process.stdout)
    finally:
        faults.end()
    assert process.communicate(timeout=60)[0] == "1\n"


def test_a_link_refuses_and_holds(tmp_path, request):
    server = Server(tmp_path / "node")
    faults = GrayFaults(server)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(60)
        proxy = FaultProxy(listener.getsockname()[1])
        request.addfinalizer(proxy.close)
        send = f"socket.create_connection(('127.0.0.1', {proxy.port})).send(b'sent')"
        faults.refuse(proxy)
        assert "ConnectionRefusedError" in spawn(server, send).communicate(timeout=60)[0]
        faults.end()
        faults.drop(proxy)
        assert spawn(server, send).communicate(timeout=60)[0] == ""
        with listener.accept()[0] as connection:
            assert is_silent(connection)
            faults.end()
            connection.settimeout(60)
            assert connection.recv(10) == b"sent"

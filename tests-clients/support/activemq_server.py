"""A real ActiveMQ on free ports, and a client that speaks STOMP with it."""

import pathlib
import socket
import subprocess

import suites
from martlet_server import free_port, wait_for

USER, PASSWORD = "martlet", "swift:secret"
CONFIG = """<beans xmlns="http://www.springframework.org/schema/beans"
    xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
    xsi:schemaLocation="http://www.springframework.org/schema/beans
        http://www.springframework.org/schema/beans/spring-beans.xsd
        http://activemq.apache.org/schema/core http://activemq.apache.org/schema/core/activemq-core.xsd">
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="test" useJmx="false" dataDirectory="{data}">
    <plugins><jaasAuthenticationPlugin configuration="users"/></plugins>
    <transportConnectors>
      <transportConnector name="openwire" uri="tcp://127.0.0.1:{openwire}"/>
      <transportConnector name="stomp" uri="stomp://127.0.0.1:{stomp}"/>
    </transportConnectors>
  </broker>
</beans>
"""
LOGIN = """users {
  org.apache.activemq.jaas.PropertiesLoginModule required reload=true
    org.apache.activemq.jaas.properties.user="users.properties"
    org.apache.activemq.jaas.properties.group="groups.properties";
};
"""


class ActiveMQ:
    """Its messages outlive a restart."""

    def __init__(self, folder):
        self.folder = pathlib.Path(folder)
        self.folder.mkdir(parents=True)
        self.port, self.openwire = free_port(), free_port()
        self.output = self.folder / "activemq.out"
        self.config = self.folder / "activemq.xml"
        self.config.write_text(CONFIG.format(
            data=self.folder / "data", openwire=self.openwire, stomp=self.port))
        (self.folder / "login.config").write_text(LOGIN)
        (self.folder / "groups.properties").touch()
        self.set_users()
        self.process = None

    def set_users(self, **passwords):
        """Replaces the users other than USER. It applies to new connections."""
        lines = "".join(f"{user}={password}\n" for user, password in (passwords | {USER: PASSWORD}).items())
        (self.folder / "users.new").write_text(lines)
        (self.folder / "users.new").replace(self.folder / "users.properties")

    def start(self):
        lib = suites.tree("activemq") / "usr/share/activemq/lib"
        jars = [*lib.glob("*.jar"), *lib.glob("optional/*.jar")]
        command = [
            "java", "-XX:TieredStopAtLevel=1", "-Xshare:auto", "-Xmx256m", f"-Dactivemq.base={self.folder}",
            f"-Djava.security.auth.login.config={self.folder}/login.config",
            "-cp", ":".join(map(str, jars)), "org.apache.activemq.console.Main", "start", f"xbean:file:{self.config}"]
        with open(self.output, "ab") as output:
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, cwd=self.folder)
        wait_for(self.answers, f"answer of ActiveMQ:\n{self.output.read_text()[-2000:]}", 240)
        return self

    def answers(self):
        assert self.process.poll() is None, self.output.read_text()[-2000:]
        try:
            Stomp(self.port).close()
            return True
        except OSError:
            return False

    def kill(self):
        if self.process is not None and self.process.poll() is None:
            self.process.kill()
            self.process.wait()


class Stomp:
    """One connection. Frames are a command, headers and a body of bytes."""

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=20)
        self.file = self.socket.makefile("rb")
        self.write("CONNECT", {"accept-version": "1.2", "host": "/", "login": USER, "passcode": PASSWORD})
        assert self.read()[0] == "CONNECTED"

    def write(self, command, headers=None, body=b""):
        lines = "".join(f"{name}:{value}\n" for name, value in (headers or {}).items())
        self.socket.sendall(f"{command}\n{lines}\n".encode() + body + b"\0")

    def read(self):
        """The next frame."""
        while not (line := self.file.readline()).strip(b"\0\r\n"):
            assert line, "the server has closed the connection"
        headers = {}
        while header := self.file.readline().rstrip(b"\r\n"):
            name, value = header.decode().split(":", 1)
            headers.setdefault(name, value.replace("\\c", ":"))
        if "content-length" in headers:
            body = self.file.read(int(headers["content-length"]))
            self.file.read(1)
        else:
            body = b""
            while not body.endswith(b"\0"):
                body += self.file.read(1)
            body = body[:-1]
        return line.decode().strip("\0\r\n"), headers, body

    def send(self, destination, *bodies, **headers):
        """Sends texts, or messages of bytes, and returns once the server has them."""
        names = {name.replace("_", "-"): value for name, value in headers.items()}
        for body in bodies:
            size = {"content-length": len(body)} if isinstance(body, bytes) else {}
            self.write(
                "SEND", {"destination": destination, "persistent": "true"} | size | names,
                body if isinstance(body, bytes) else body.encode())
        self.write("SEND", {"destination": "/queue/last", "receipt": "sent"})
        assert self.read()[0] == "RECEIPT"

    def store(self, destination: str, *bodies: str) -> None:
        """Returns once the texts are on the server's disk. After `send`, a kill can lose the last 10,000."""
        self.write("BEGIN", {"transaction": "store"})
        self.send(destination, *bodies, transaction="store")
        self.write("COMMIT", {"transaction": "store", "receipt": "stored"})
        assert self.read()[0] == "RECEIPT"

    def receive(self, destination, count):
        """Takes messages away: headers and body of each."""
        self.write("SUBSCRIBE", {"id": "0", "destination": destination, "ack": "auto"})
        return [self.read()[1:] for _ in range(count)]

    def close(self):
        self.file.close()
        self.socket.close()

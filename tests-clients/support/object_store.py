"""Buckets of S3: moto's, behind a proxy that fails when a test says so, and one of a real SeaweedFS."""

import contextlib
import http.client
import http.server
import json
import signal
import subprocess
import threading

import boto3
import botocore.config
import botocore.exceptions
from martlet_server import ROOT, free_port, wait_for
from moto.server import ThreadedMotoServer

HOP_HEADERS = {"connection", "transfer-encoding", "content-length", "server", "date"}


class Bucket:
    bucket = "lake"
    user, password = "a", "b"

    def __init__(self, url, **options):
        self.client = boto3.client(
            "s3", endpoint_url=url, region_name="us-east-1", aws_access_key_id=self.user,
            aws_secret_access_key=self.password, **options)

    def objects(self, prefix=""):
        """Contents by key."""
        pages = self.client.get_paginator("list_objects_v2").paginate(Bucket=self.bucket, Prefix=prefix)
        keys = [one["Key"] for page in pages for one in page.get("Contents", [])]
        found = {}
        for key in keys:
            # Deleted since the listing, perhaps by the last request of a node that has stopped.
            with contextlib.suppress(self.client.exceptions.NoSuchKey):
                found[key] = self.client.get_object(Bucket=self.bucket, Key=key)["Body"].read()
        return found


class SeaweedFS(Bucket):
    """It checks signatures, and can be killed. `make soak` installs it."""

    def __init__(self, folder):
        self.folder = folder
        ports = {f"{part}.port{kind}": free_port() for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")}
        self.url = f"http://127.0.0.1:{ports['s3.port']}"
        super().__init__(self.url, config=botocore.config.Config(retries={"total_max_attempts": 1}))
        folder.mkdir()
        self.process = None
        self.set_users()
        self.command = [
            ROOT / ".build/seaweedfs/bin/weed", "server", "-ip=127.0.0.1", "-dir=.", "-master.telemetry=false",
            "-master.volumeSizeLimitMB=500", "-volume.max=30", "-s3", "-s3.config=users.json", "-s3.port.iceberg=0",
            "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock",
            *(f"-{name}={port}" for name, port in ports.items())]
        self.start()

    def set_users(self, **actions):
        """Replaces the users other than the administrator, and their permitted actions. All have its password."""
        (self.folder / "users.json").write_text(json.dumps({"identities": [
            {"name": name, "credentials": [{"accessKey": name, "secretKey": self.password}], "actions": permitted}
            for name, permitted in (actions | {self.user: ["Admin"]}).items()]}))
        if self.process:
            self.process.send_signal(signal.SIGHUP)

    def start(self):
        with open(self.folder / "weed.out", "ab") as output:
            self.process = subprocess.Popen(self.command, cwd=self.folder, stdout=output, stderr=output)
        wait_for(self.takes_files, "answer of SeaweedFS", 120)

    def takes_files(self):
        assert self.process.poll() is None, (self.folder / "weed.out").read_text()[-2000:]
        try:
            if not self.client.list_buckets()["Buckets"]:
                self.client.create_bucket(Bucket=self.bucket)
            self.client.put_object(Bucket=self.bucket, Key="probe", Body=b"probe")
            return self.client.delete_object(Bucket=self.bucket, Key="probe")
        except (botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError):
            return False

    def close(self):
        self.process.kill()
        self.process.wait()

    def fail(self):
        self.close()
        self.start()


class ObjectStore(Bucket):
    def __init__(self, signer=None):
        """`signer` returns the access key of a request, or None if its signature is invalid."""
        self.moto = ThreadedMotoServer(ip_address="127.0.0.1", port=0, verbose=False)
        self.moto.start()
        host, port = self.moto.get_host_and_port()
        super().__init__(f"http://{host}:{port}")
        self.client.create_bucket(Bucket=self.bucket)
        # For the next requests of a method: a status, a body that comes with 200, or None to hang up after the
        # request was carried out.
        self.troubles = {}
        self.requests = []
        # Requests for a path that contains one of these strings get 403.
        self.denied = []
        # The path and access key of each request that `signer` has accepted.
        self.signers = []
        self.lock = threading.Lock()
        outer = self

        class Proxy(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def handle_any(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                if signer:
                    key = signer(self.command, self.path, self.headers, body)
                    if not key:
                        return self.reply(403, {}, b"<Error><Code>SignatureDoesNotMatch</Code></Error>")
                    outer.signers.append((self.path, key))
                if any(text in self.path for text in outer.denied):
                    return self.reply(403, {}, b"<Error><Code>AccessDenied</Code></Error>")
                with outer.lock:
                    outer.requests.append((self.command, self.path))
                    troubles = outer.troubles.get(self.command)
                    trouble = troubles.pop(0) if troubles else 0
                if isinstance(trouble, int) and trouble:
                    return self.reply(trouble, {}, b"<Error><Code>SlowDown</Code></Error>")
                if isinstance(trouble, bytes):
                    return self.reply(200, {}, trouble)
                connection = http.client.HTTPConnection(host, port)
                connection.request(self.command, self.path, body, dict(self.headers))
                answer = connection.getresponse()
                content = answer.read()
                connection.close()
                if trouble is None:
                    self.close_connection = True
                    return None
                return self.reply(answer.status, dict(answer.getheaders()), content)

            def reply(self, status, headers, content):
                self.send_response(status)
                for name, value in headers.items():
                    if name.lower() not in HOP_HEADERS:
                        self.send_header(name, value)
                self.send_header("Content-Length", str(len(content)))
                self.end_headers()
                if self.command != "HEAD":
                    self.wfile.write(content)

            do_GET = do_HEAD = do_POST = do_PUT = do_DELETE = handle_any

            def log_message(self, *_):
                """Tests print what they need."""

        self.proxy = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
        self.proxy.daemon_threads = True
        self.url = f"http://127.0.0.1:{self.proxy.server_port}"
        threading.Thread(target=self.proxy.serve_forever, daemon=True).start()

    def fail(self):
        """It is a part of the tests' process: some requests fail in the place of a kill."""
        # Whoever is killed hangs up.
        self.proxy.handle_error = lambda *_: None
        self.troubles = {"PUT": [503, None, 500], "GET": [None, 503]}

    def close(self):
        self.proxy.shutdown()
        self.proxy.server_close()
        self.moto.stop()

    def uploads(self):
        """Those that were begun and not finished."""
        return self.client.list_multipart_uploads(Bucket=self.bucket).get("Uploads", [])

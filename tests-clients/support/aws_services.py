"""STS and the container and instance metadata endpoints of AWS, on one loopback port; and MinIO."""

import datetime
import http.server
import json
import os
import pathlib
import re
import subprocess
import threading
import urllib.parse
from email.message import Message

import boto3
import botocore.auth
import botocore.awsrequest
import botocore.config
import botocore.credentials
import botocore.exceptions
from martlet_server import ROOT, free_port, wait_for
from object_store import Bucket

ROLES = "/latest/meta-data/iam/security-credentials/"


class AWSServices:
    """Issues access keys named after their origin: `ORIGIN-NUMBER`."""

    def __init__(self) -> None:
        # The secret and the session token of each access key.
        self.secrets: dict[str, tuple[str, str | None]] = {"user": ("secret", None)}
        # The fields of the requests to STS, with the access key that signed each as `caller`.
        self.calls: list[dict[str, str]] = []
        self.lifetime = datetime.timedelta(hours=1)
        self.lock = threading.Lock()
        outer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def respond(self) -> None:
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                with outer.lock:
                    status, text = outer.response(self.command, self.path, self.headers, body)
                self.send_response(status)
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text.encode())

            do_GET = do_POST = do_PUT = respond

            def log_message(self, *_: object) -> None:
                """Tests print what they need."""

        self.http = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        # Beyond the default backlog of 5, a connection waits longer than a metadata client does.
        self.http.socket.listen(128)
        self.url = f"http://127.0.0.1:{self.http.server_port}"
        threading.Thread(target=self.http.serve_forever, args=[0.05], daemon=True).start()

    def close(self) -> None:
        self.http.shutdown()
        self.http.server_close()

    def issue(self, origin: str, token_field: str) -> dict[str, str]:
        key = f"{origin}-{len(self.secrets)}"
        secret, token = self.secrets[key] = (f"secret/{key}", f"token+{key}=")
        end = datetime.datetime.now(datetime.UTC) + self.lifetime
        return {
            "AccessKeyId": key,
            "SecretAccessKey": secret,
            token_field: token,
            "Expiration": end.strftime("%Y-%m-%dT%H:%M:%S.%fZ"),
        }

    def response(self, method: str, path: str, headers: Message, body: bytes) -> tuple[int, str]:
        if method == "POST":
            return self.sts(headers, body)
        if path == "/container" and headers["Authorization"] == "pod token":
            return 200, json.dumps(self.issue("container", "Token"))
        if method == "PUT" and path == "/latest/api/token":
            return (200, "session") if headers["X-aws-ec2-metadata-token-ttl-seconds"] else (400, "")
        if headers["X-aws-ec2-metadata-token"] != "session":
            return 401, ""
        if path == f"{ROLES}node":
            return 200, json.dumps({"Code": "Success"} | self.issue("instance", "Token"))
        return (200, "node") if path == ROLES else (404, "")

    def sts(self, headers: Message, body: bytes) -> tuple[int, str]:
        fields = dict(urllib.parse.parse_qsl(body.decode()))
        if fields["Action"] == "AssumeRole":
            fields["caller"] = self.signer("POST", "/", headers, body) or ""
        self.calls.append(fields)
        role = fields["RoleArn"].rpartition("/")[2]
        if fields.get("caller") == "" or (role == "partner" and fields.get("ExternalId") != "x y"):
            error = "<Error><Code>AccessDenied</Code><Message>not authorized</Message></Error>"
            return 403, f"<ErrorResponse>{error}</ErrorResponse>"
        issued = self.issue(role, "SessionToken")
        content = "".join(f"<{name}>{value}</{name}>" for name, value in issued.items())
        return 200, f'<Response xmlns="urn:sts"><Credentials>{content}</Credentials></Response>'

    def signer(self, method: str, path: str, headers: Message, body: bytes) -> str | None:
        """Returns the access key of a request if botocore computes the same signature."""
        pattern = r".*Credential=(.+?)/\d+/(.+?)/(.+?)/.*SignedHeaders=(.+?), ?Signature=(.+)"
        parts = re.fullmatch(pattern, headers["Authorization"] or "")
        if not parts or parts[1] not in self.secrets:
            return None
        key, region, service, names, signature = parts.groups()
        secret, token = self.secrets[key]
        signed = {name: headers[name] for name in names.split(";")}
        request = botocore.awsrequest.AWSRequest(method, f"http://host{path}", signed, body)
        request.context["timestamp"] = headers["x-amz-date"]
        credentials = botocore.credentials.Credentials(key, secret)
        auth = botocore.auth.S3SigV4Auth(credentials, service, region)
        text = auth.string_to_sign(request, auth.canonical_request(request))
        is_valid = auth.signature(text, request) == signature
        return key if is_valid and signed.get("x-amz-security-token") == token else None


class MinIO(Bucket):  # type: ignore[misc]
    """A real store with an STS endpoint. `make soak` installs it."""

    user, password = "martlet", "martlet-secret"

    def __init__(self, folder: pathlib.Path) -> None:
        address = f"127.0.0.1:{free_port()}"
        self.url = f"http://{address}"
        self.client = boto3.client(
            "s3",
            endpoint_url=self.url,
            region_name="us-east-1",
            aws_access_key_id=self.user,
            aws_secret_access_key=self.password,
            config=botocore.config.Config(retries={"total_max_attempts": 1}),
        )
        self.settings = {
            "MINIO_ROOT_USER": self.user,
            "MINIO_ROOT_PASSWORD": self.password,
            "MINIO_BROWSER": "off",
            "MINIO_UPDATE": "off",
            "HOME": str(folder),
        }
        (folder / "data").mkdir(parents=True)
        self.folder, self.address = folder, address
        self.spawn()

    def spawn(self) -> None:
        command = [ROOT / ".build/minio/bin/minio", "server", "--address", self.address, self.folder / "data"]
        with open(self.folder / "minio.out", "ab") as output:
            self.process = subprocess.Popen(
                command, env=os.environ | self.settings, stdout=output, stderr=output
            )

    def start(self) -> None:
        """Starts the store again after `close`."""
        self.spawn()
        self.wait()

    def wait(self) -> None:
        wait_for(self.creates_bucket, "response of MinIO", 120, interval=0.2)

    def creates_bucket(self) -> bool:
        assert self.process.poll() is None, "MinIO has ended"
        try:
            return bool(self.client.list_buckets()["Buckets"] or self.client.create_bucket(Bucket=self.bucket))
        except (botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError):
            return False

    def close(self) -> None:
        self.process.kill()
        self.process.wait()

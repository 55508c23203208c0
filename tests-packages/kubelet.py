"""kubelet.py DIRECTORY: stands in for the scheduler, the kubelet and the DNS of a cluster.

It runs the pods of the namespaces `run-*` in Podman, with their own commands, variables, volumes, limits, probes and
preStop hooks, and reports their status, so that Kubernetes' own controllers drive rollouts and Jobs. A Service's name
resolves to its ready endpoints, in place of a cluster IP. Network policies are not enforced.

The file DIRECTORY/transitions has a line `NAMESPACE POD up` when a container becomes ready, and `NAMESPACE POD down`
when it stops being ready or is told to stop."""

import base64
import itertools
import json
import os
import pathlib
import re
import shutil
import socket
import ssl
import struct
import subprocess
import sys
import threading
import time
import urllib.error
import urllib.request

FOLDER = pathlib.Path(sys.argv[1])
DNS = "10.96.0.10"
# A pod's name resolves only after this many seconds, as with a negative cache.
DNS_DELAY = 3
TRUST = ssl.create_default_context(cafile=FOLDER / "certificates/apiserver.crt")
# As a kubelet does, probes accept any certificate.
PROBE_TRUST = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
PROBE_TRUST.check_hostname, PROBE_TRUST.verify_mode = False, ssl.CERT_NONE
ADDRESSES = (f"10.244.{n // 250}.{n % 250 + 2}" for n in itertools.count())
pods, started, records = {}, {}, {}


def api(path, method="GET", body=None):
    """Returns None for an object that is gone."""
    kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
    request = urllib.request.Request(
        f"https://127.0.0.1:6443{path}", body and json.dumps(body).encode(), method=method,
        headers={"Authorization": "Bearer test", "Content-Type": kind})
    try:
        with urllib.request.urlopen(request, context=TRUST, timeout=60) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        if error.code not in (404, 409):
            raise
        return None


def podman(*arguments):
    return subprocess.run(["podman", *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


class Pod:
    def __init__(self, pod, address):
        self.metadata, self.spec, self.address = pod["metadata"], pod["spec"], address
        self.container, *self.sidecars = self.spec["containers"]
        self.name, self.uid = self.metadata["name"], self.metadata["uid"]
        self.namespace = f"/api/v1/namespaces/{self.metadata['namespace']}"
        self.path = f"{self.namespace}/pods/{self.name}"
        self.id = f"{self.metadata['namespace']}_{self.name}"
        self.restarts = 0

    def is_deleted(self):
        return "deletionTimestamp" in pods.get(self.uid, {"deletionTimestamp": ""})

    def data(self, kind, name, optional=False):
        found = api(f"{self.namespace}/{kind}/{name}")
        assert found or optional, f"{self.name} needs {kind}/{name}"
        entries = (found or {}).get("data", {}).items()
        return {key: base64.b64decode(value).decode() if kind == "secrets" else value for key, value in entries}

    def expand(self, text):
        return re.sub(r"\$\$|\$\((\w+)\)", lambda m: self.environment.get(m[1], m[0]) if m[1] else "$", text)

    def read_environment(self, container):
        self.environment = {}
        fields = {f"metadata.labels['{key}']": value for key, value in self.metadata["labels"].items()} | {
            "metadata.name": self.name, "metadata.namespace": self.metadata["namespace"], "status.hostIP": "10.244.0.1"}
        for source in container.get("envFrom", []):
            self.environment |= self.data("secrets", source["secretRef"]["name"])
        for entry in container.get("env", []):
            source = entry.get("valueFrom", {})
            if secret := source.get("secretKeyRef"):
                value = self.data("secrets", secret["name"], secret.get("optional")).get(secret["key"])
            elif source:
                value = fields.get(source["fieldRef"]["fieldPath"], "")
            else:
                value = self.expand(entry.get("value", ""))
            if value is not None:
                self.environment[entry["name"]] = value

    def sync_volume(self, volume):
        """Creates or updates a volume's directory, and returns it."""
        directory, files = FOLDER / "volumes" / self.uid / volume["name"], {}
        if claim := volume.get("persistentVolumeClaim"):
            claim = api(f"{self.namespace}/persistentvolumeclaims/{claim['claimName']}")
            directory = FOLDER / "volumes" / claim["metadata"]["uid"]
        elif "configMap" in volume:
            files = self.data("configmaps", volume["configMap"]["name"], optional=True)
        elif secret := volume.get("secret"):
            data = self.data("secrets", secret["secretName"], optional=True)
            files = {item["path"]: data[item["key"]] for item in secret["items"] if data}
        if not directory.exists():
            directory.mkdir(parents=True)
            os.chown(directory, 0, self.spec["securityContext"]["fsGroup"])
            directory.chmod(0o2775)
        if "configMap" in volume:
            for file in directory.iterdir():
                if file.name not in files:
                    file.unlink()
        for name, text in files.items():
            if not (directory / name).exists() or (directory / name).read_text() != text:
                (directory / ".new").write_text(text)
                (directory / ".new").rename(directory / name)
        return directory

    def start(self, container, is_sidecar=False):
        self.read_environment(container)
        security, domain = self.spec["securityContext"], f"{self.metadata['namespace']}.svc.cluster.local"
        assert container["securityContext"]["readOnlyRootFilesystem"]
        name = self.id if container is self.container else f"{self.id}_{container['name']}"
        network = ["--network=none"] if is_sidecar else [
            f"--hostname={self.name}", "--network=pods", f"--ip={self.address}", f"--dns={DNS}",
            f"--dns-search={domain}", "--dns-search=svc.cluster.local", "--dns-search=cluster.local",
            "--dns-option=ndots:5"]
        memory = container["resources"].get("limits", {}).get("memory", "0").removesuffix("i")
        options = [
            f"--name={name}", *network, f"--user={security['runAsUser']}:{security['runAsGroup']}", "--read-only",
            "--read-only-tmpfs=false", "--cap-drop=all", "--security-opt=no-new-privileges", "--image-volume=ignore",
            f"--memory={memory}", "--no-healthcheck",
            "--pull=never", "--replace", *(f"--env={name}={value}" for name, value in self.environment.items())]
        directories = {volume["name"]: self.sync_volume(volume) for volume in self.spec["volumes"]}
        for mount in container.get("volumeMounts", []):
            if not mount["name"].startswith("kube-api-access"):
                mode = "ro" if mount.get("readOnly") else "rw"
                options.append(f"--volume={directories[mount['name']]}:{mount['mountPath']}:{mode}")
        words = [self.expand(word) for word in container.get("command", []) + container.get("args", [])]
        if "command" in container:
            options.append(f"--entrypoint={words.pop(0)}")
        self.log = FOLDER / "logs" / f"{name}-{self.uid}-{self.restarts}"
        with open(self.log, "w") as log:
            started[self.address] = time.monotonic()
            command = ["podman", "run", *options, container["image"], *words]
            return subprocess.Popen(command, stdout=log, stderr=log)

    def record(self, transition):
        with open(FOLDER / "transitions", "a") as file:
            file.write(f"{self.metadata['namespace']} {self.name} {transition}\n")

    def stop(self, process):
        """Runs the preStop hook and then stops the container, both within the grace period."""
        deletion = pods.get(self.uid, {}).get("deletionGracePeriodSeconds")
        deadline = time.monotonic() + (deletion or self.spec["terminationGracePeriodSeconds"])
        if process.poll() is None and (action := self.container.get("lifecycle", {}).get("preStop")):
            with subprocess.Popen(["podman", "exec", self.id, *action["exec"]["command"]]) as hook:
                while hook.poll() is None and self.uid in pods and time.monotonic() < deadline:
                    time.sleep(0.1)
                hook.kill()
        self.record("down")
        while process.poll() is None:
            # This fails while the container is being created or is exiting.
            grace = max(2, int(deadline - time.monotonic())) if self.uid in pods else 0
            subprocess.run(["podman", "stop", "--ignore", f"--time={grace}", self.id], check=False)

    def passes(self, probe):
        action = probe.get("httpGet") or probe["tcpSocket"]
        port = next(port["containerPort"] for port in self.container["ports"] if port["name"] == action["port"])
        try:
            if "path" in action:
                url = f"{action['scheme'].lower()}://{self.address}:{port}{action['path']}"
                urllib.request.urlopen(url, timeout=probe["timeoutSeconds"], context=PROBE_TRUST).close()
            else:
                socket.create_connection((self.address, port), probe["timeoutSeconds"]).close()
        except OSError:
            return False
        return True

    def report(self, ready, phase="Running", state=None):
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        container = {
            "name": self.container["name"], "image": self.container["image"], "imageID": "", "ready": ready,
            "restartCount": self.restarts, "state": state or {"running": {}}}
        api(f"{self.path}/status", "PATCH", {"metadata": {"uid": self.uid}, "status": {
            "phase": phase, "podIP": self.address, "podIPs": [{"ip": self.address}], "containerStatuses": [container],
            "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": now}]}})

    def supervise(self, process):
        """Runs the probes until the container exits, fails them, or its pod is deleted."""
        probes = {kind: self.container.get(f"{kind}Probe") for kind in ["startup", "liveness", "readiness"]}
        due, failures, ready = dict.fromkeys([*probes, "volumes"], 0), dict.fromkeys(probes, 0), False
        self.report(False)
        while process.poll() is None and not self.is_deleted():
            if time.monotonic() > due["volumes"]:
                due["volumes"] = time.monotonic() + 5
                for volume in self.spec["volumes"]:
                    if "secret" in volume or "configMap" in volume:
                        self.sync_volume(volume)
            for kind in ["startup"] if probes["startup"] else ["liveness", "readiness"]:
                if not (probe := probes[kind]) or time.monotonic() < due[kind]:
                    continue
                due[kind] = time.monotonic() + probe["periodSeconds"]
                failures[kind] = 0 if self.passes(probe) else failures[kind] + 1
                has_failed = failures[kind] >= probe["failureThreshold"]
                if kind == "startup" and not failures[kind]:
                    probes[kind] = None
                elif kind == "readiness" and (has_failed if ready else not failures[kind]):
                    ready = not ready
                    self.record("up" if ready else "down")
                    self.report(ready)
                elif kind != "readiness" and has_failed:
                    return
            time.sleep(0.1)

    def run(self):
        zone = int(self.metadata["labels"].get("apps.kubernetes.io/pod-index", 0)) % 3
        api(f"{self.path}/binding", "POST", {"metadata": {"name": self.name}, "target": {"name": f"host-{zone}"}})
        # The API server of Kubernetes 1.34 does not copy this label from the node.
        self.metadata["labels"]["topology.kubernetes.io/zone"] = f"zone-{zone}"
        for container in self.spec.get("initContainers", []):
            while not self.is_deleted() and self.start(container).wait():
                time.sleep(5)
            podman("rm", "--ignore", f"{self.id}_{container['name']}")
        # They share the pod's volumes, but not its network.
        sidecars = [self.start(container, is_sidecar=True) for container in self.sidecars]
        while not self.is_deleted():
            process = self.start(self.container)
            self.supervise(process)
            self.stop(process)
            code = process.wait()
            if self.spec["restartPolicy"] == "Never":
                state = {"terminated": {"exitCode": code, "message": self.log.read_text()[-2048:]}}
                self.report(False, "Failed" if code else "Succeeded", state)
                while not self.is_deleted():
                    time.sleep(0.1)
            elif not self.is_deleted():
                self.restarts += 1
                self.report(False)
                time.sleep(5)
        podman("rm", "--ignore", self.id)
        for container, process in zip(self.sidecars, sidecars, strict=True):
            podman("rm", "--ignore", "--force", "--time=0", f"{self.id}_{container['name']}")
            process.wait()
        shutil.rmtree(FOLDER / "volumes" / self.uid, ignore_errors=True)
        api(self.path, "DELETE", {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})


def dns_records():
    found = {}
    for entry in api("/apis/discovery.k8s.io/v1/endpointslices")["items"]:
        metadata = entry["metadata"]
        service = f"{metadata['labels']['kubernetes.io/service-name']}.{metadata['namespace']}.svc.cluster.local"
        for endpoint in entry["endpoints"] or []:
            address = endpoint["addresses"][0]
            if endpoint["conditions"]["ready"] and time.monotonic() - started.get(address, 0) > DNS_DELAY:
                for name in [service, f"{endpoint.get('hostname')}.{service}"]:
                    found.setdefault(name, []).append(address)
    return found


def serve_dns():
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind((DNS, 53))
    while True:
        query, client = server.recvfrom(512)
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1:at + 1 + query[at]].decode())
            at += 1 + query[at]
        known = records.get(".".join(labels), [])
        addresses = known if query[at + 1:at + 3] == b"\0\1" else []
        header = query[:2] + struct.pack("!5H", 0x8580 if known else 0x8583, 1, len(addresses), 0, 0)
        answers = [struct.pack("!3HIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(address) for address in addresses]
        server.sendto(header + query[12:at + 5] + b"".join(answers), client)


def main():
    global pods, records
    (FOLDER / "logs").mkdir()
    subprocess.run(["ip", "address", "add", f"{DNS}/32", "dev", "lo"], check=True)
    podman("network", "create", "--disable-dns", "--subnet=10.244.0.0/16", "pods")
    for zone in range(3):
        api("/api/v1/nodes", "POST", {"metadata": {"name": f"host-{zone}"}})
    threading.Thread(target=serve_dns, daemon=True).start()
    while True:
        listed = api("/api/v1/pods")["items"]
        listed = [pod for pod in listed if pod["metadata"]["namespace"].startswith("run-")]
        new = [pod for pod in listed if pod["metadata"]["uid"] not in pods]
        pods, records = {pod["metadata"]["uid"]: pod["metadata"] for pod in listed}, dns_records()
        for pod in new:
            threading.Thread(target=Pod(pod, next(ADDRESSES)).run, daemon=True).start()
        time.sleep(0.5)


main()

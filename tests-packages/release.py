"""A release of the Helm chart, and a producer that writes to it."""

import base64
import io
import json
import subprocess
import tarfile

import yaml

import control_plane
from machine import ROOT

ON = {"enabled": True}
SECURED = {"tls": ON, "sasl": ON}
SINGLE = {"brokers": {"replicas": 1}, "controllers": {"replicas": 1}}
AS_NODE = ["--bootstrap-server=localhost:9094", "--command-config=/tmp/node.properties"]
# The commit of version 0.2.0.
RELEASED = "ffd9ac9d"


def packaged_chart():
    charts = list((ROOT / ".build/package").glob("*.tgz"))
    assert len(charts) == 1, f"{charts}; run `make package`"
    return charts[0]


class Release(control_plane.Namespace):
    """The release `martlet` in a namespace of its own."""

    chart = property(lambda self: packaged_chart())

    def released_chart(self):
        """The chart of version 0.2.0, with today's image."""
        folder = self.engine.folder / "released"
        archive = ["git", "-C", ROOT, "archive", RELEASED, "packaging/helm", "docs/monitoring"]
        with tarfile.open(fileobj=io.BytesIO(subprocess.check_output(archive))) as files:
            files.extractall(folder)
        description = folder / "packaging/helm/martlet/Chart.yaml"
        current = yaml.safe_load(self.helm("show", "chart", self.chart))
        description.write_text(yaml.safe_dump(current | {"version": "0.2.0"}))
        return description.parent

    def deploy(self, values, *options, chart=None, **more):
        return self.helm(
            "upgrade", "--install", "martlet", chart or self.chart, "--values=-", "--timeout=4m", *options,
            input=json.dumps(values), **more)

    def render(self, values, *options, **more):
        return self.helm("template", "martlet", self.chart, "--values=-", *options, input=json.dumps(values), **more)

    def tool(self, *arguments, pod="martlet-broker-0", **options):
        """Runs a tool as the chart's notes describe."""
        return self.execute(pod, "martlet", *arguments, *AS_NODE, **options)

    def secrets(self):
        return {name: secret["data"] for name, secret in self.objects("secrets").items() if name.startswith("martlet")}

    def password(self):
        return base64.b64decode(self.secrets()["martlet-passwords"]["admin-password"]).decode()

    def cluster_id(self):
        """The ID that the StatefulSet gives its pods."""
        container = self.objects("statefulsets")["martlet-broker"]["spec"]["template"]["spec"]["containers"][0]
        return next(entry["value"] for entry in container["env"] if entry["name"] == "CLUSTER_ID")

    def authority(self):
        """A file with the CAs that the brokers trust."""
        file = self.engine.folder / "ca.crt"
        file.write_text(self.execute("martlet-broker-0", "cat", "/etc/tls/ca.crt"))
        return file

    def https(self, host, port, pod, path, *options, user="admin"):
        """Sends a request to a pod, and verifies its certificate for a Service's name."""
        host += f".{self.name}.svc.cluster.local"
        login = ["--user", f"{user}:{self.password()}"] if user else []
        return self.engine.get(
            f"https://{host}:{port}{path}", "--cacert", self.authority(),
            "--resolve", f"{host}:{port}:{self.address(pod)}", *login, *options)

    def connect(self, path, *options, worker=0, **more):
        return self.https("martlet-connect", 8083, f"martlet-connect-{worker}", path, *options, **more)

    def ready_brokers(self):
        return {uid for name, uid in self.ready_pods().items() if "broker" in name}

    def await_pods(self, count, other_than=()):
        self.wait_for(lambda: len(set(self.ready_pods().values()) - set(other_than)) == count, f"{count} ready pods")

    def await_replacement(self, brokers):
        self.wait_for(lambda: len(self.ready_brokers() - brokers) == len(brokers), "rolling restart")

    def log(self, pod):
        return self.engine.logs(f"{self.name}_{pod}")

    def await_log(self, pod, text):
        self.wait_for(lambda: text in self.log(pod), f"'{text}' in the log of {pod}")

    def hook_failure(self, job):
        pod, = (pod for name, pod in self.objects("pods").items() if job in name)
        return pod["status"]["containerStatuses"][0]["state"]["terminated"]["message"]

    def await_table(self, topic, records):
        """Waits until a table has caught up, and compares it with its topic."""
        # The command fails until the writer has reported.
        status = ["sh", "-c", 'martlet tables --describe --json "$@"; :', "sh", *AS_NODE]
        self.wait_for(
            lambda: f'"offset":{records},' in "".join(self.execute("martlet-broker-0", *status).split()), "table")
        self.tool("tables", "verify", f"--topic={topic}")

    def restarts(self):
        """Of the brokers' containers."""
        pods = [pod for name, pod in self.objects("pods").items() if "broker" in name]
        return sum(pod["status"]["containerStatuses"][0]["restartCount"] for pod in pods)

    def most_brokers_down(self):
        """The highest number of brokers that were stopped or not ready at once, of those that had been ready."""
        is_up, most = {}, 0
        for line in (self.engine.folder / "transitions").read_text().splitlines():
            namespace, pod, transition = line.split()
            if namespace == self.name and "broker" in pod and (transition == "up" or pod in is_up):
                is_up[pod] = transition == "up"
                most = max(most, list(is_up.values()).count(False))
        return most


class Load:
    """A producer with acks=all in a pod of its own, which is that of `helm test` with another command."""

    def __init__(self, release, values, topic, authorities=None):
        self.release, self.topic, self.events = release, topic, release.engine.folder / f"{release.name}-load.log"
        manifests = yaml.safe_load_all(release.render(values, "--show-only=templates/jobs.yaml"))
        pod = next(manifest for manifest in manifests if manifest and manifest["kind"] == "Pod")
        pod["metadata"] = {"name": "load", "labels": {"app": "load"}}
        pod["spec"]["containers"][0]["command"] = ["sleep", "infinity"]
        release.apply(json.dumps(pod))
        release.wait_for(lambda: release.engine.succeeds("podman", "exec", f"{release.name}_load", "true"), "client")
        config = "retries=1000\nenable.idempotence=true\n"
        if values.get("sasl"):
            release.execute("load", "tee", "/tmp/ca.crt", input=authorities or release.authority().read_text())
            config += (
                "security.protocol=SASL_SSL\nssl.truststore.location=/tmp/ca.crt\nsasl.mechanism=SCRAM-SHA-512\n"
                "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required "
                f'username="admin" password="{release.password()}";\n')
        release.execute("load", "tee", "/tmp/client", input=config)
        self.producer = release.engine.spawn(
            "podman", "exec", f"{release.name}_load", "sh", "-c", 'echo $$ > /tmp/pid; exec "$@"', "sh",
            "martlet", "verifiable-producer", f"--topic={topic}", "--acks=-1", "--throughput=100",
            "--bootstrap-server=martlet:9092", "--command-config=/tmp/client", log=self.events)
        self.await_progress()

    def await_progress(self):
        def count():
            return self.events.read_text().count("producer_send_success")

        before = count()
        self.release.wait_for(lambda: count() > before + 100, "acknowledgments")

    def finish(self):
        """Stops the producer. Every write must have succeeded, and the topic must hold exactly those records."""
        release = self.release
        self.await_progress()
        release.execute("load", "sh", "-c", "kill $(cat /tmp/pid)")
        self.producer.wait(60)
        lines = [json.loads(line) for line in self.events.read_text().splitlines() if line.startswith("{")]
        acknowledged = [line["value"] for line in lines if line["name"] == "producer_send_success"]
        assert not [line for line in lines if "error" in line["name"]]
        assert [line["sent"] for line in lines if line["name"] == "tool_data"] == [len(acknowledged)]
        topic = f"--topic={self.topic}"
        read = release.tool("console-consumer", topic, "--from-beginning", f"--max-messages={len(acknowledged)}")
        assert sorted(read.split()) == sorted(acknowledged)
        assert sum(int(line.split(":")[2]) for line in release.tool("get-offsets", topic).split()) == len(acknowledged)

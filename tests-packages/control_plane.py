"""Kubernetes' API server and controllers in an engine's network, with kubelet.py to run the pods."""

import json
import sys

from machine import ROOT, wait_for

CONTROLLERS = (
    "statefulset,deployment,replicaset,job,endpointslice,serviceaccount,garbagecollector,pvc-protection,disruption")
# Only the names of these resources are checked, because their operators are not installed.
CUSTOM_RESOURCES = {
    "Certificate": "cert-manager.io", "ServiceMonitor": "monitoring.coreos.com",
    "PrometheusRule": "monitoring.coreos.com"}


def start(engine):
    folder = engine.folder
    (folder / "tokens").write_text("test,test,test,system:masters\n")
    (folder / "kubeconfig").write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test", "cluster": {
            "server": "https://127.0.0.1:6443", "certificate-authority": f"{folder}/certificates/apiserver.crt"}}],
        "users": [{"name": "test", "user": {"token": "test"}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))
    key = folder / "accounts.key"
    engine.run("openssl", "genrsa", "-out", key, "2048")
    engine.spawn("etcd", "--data-dir=/run/etcd")
    engine.spawn(
        "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--cert-dir={folder}/certificates",
        "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
        f"--token-auth-file={folder}/tokens", "--service-cluster-ip-range=10.97.0.0/16",
        f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
        "--service-account-issuer=https://kubernetes.default.svc")
    wait_for(lambda: engine.succeeds("kubectl", "get", "--raw=/readyz"), "API server", 180, pause=1)
    engine.spawn(
        "kube-controller-manager", f"--kubeconfig={folder}/kubeconfig", "--leader-elect=false", "--secure-port=0",
        f"--controllers={CONTROLLERS}")
    for kind, group in CUSTOM_RESOURCES.items():
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        engine.run("kubectl", "create", "--filename=-", input=json.dumps({
            "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": f"{kind.lower()}s.{group}"}, "spec": {
                "group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": f"{kind.lower()}s"},
                "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}}))
    engine.spawn(sys.executable, ROOT / "tests-packages/kubelet.py", folder, log=folder / "kubelet.log")


class Namespace:
    """A namespace at the security level `restricted`. Its pods run if its name starts with `run-`."""

    def __init__(self, engine, name):
        self.engine, self.name = engine, name
        labels = {f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ["enforce", "warn"]}
        self.apply(json.dumps({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": labels}}))
        self.wait_for(lambda: self.objects("serviceaccounts"), "service account")

    def kubectl(self, *arguments, **options):
        return self.engine.run("kubectl", f"--namespace={self.name}", *arguments, **options)

    def helm(self, *arguments, **options):
        return self.engine.run("helm", f"--namespace={self.name}", *arguments, **options)

    def apply(self, manifests, *more, **options):
        return self.kubectl("apply", "--validate=strict", "--filename=-", *more, input=manifests, **options)

    def objects(self, kind):
        items = json.loads(self.kubectl("get", kind, "--output=json"))["items"]
        return {item["metadata"]["name"]: item for item in items}

    def wait_for(self, condition, what):
        wait_for(condition, what, 240, pause=1)

    def ready_pods(self):
        """Returns the UIDs by name."""
        return {
            name: pod["metadata"]["uid"] for name, pod in self.objects("pods").items()
            if "deletionTimestamp" not in pod["metadata"]
            and any(container["ready"] for container in pod["status"].get("containerStatuses", []))}

    def address(self, pod):
        return self.objects("pods")[pod]["status"]["podIP"]

    def execute(self, pod, *command, **options):
        return self.engine.run("podman", "exec", "--interactive", f"{self.name}_{pod}", *command, **options)

    def close(self):
        self.kubectl("delete", "statefulsets,deployments,jobs,pods", "--all", "--force", "--wait=false")
        self.wait_for(lambda: self.name not in self.engine.run("podman", "ps", "--all"), "removal of the containers")

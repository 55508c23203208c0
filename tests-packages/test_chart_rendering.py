"""What the Helm chart renders from its values, and which values it rejects."""

import json
import shutil
import subprocess
import tarfile

import pytest
import yaml

from engine import KUBERNETES
from release import ON, SECURED, packaged_chart

DIGEST, OTHER_DIGEST = (f"sha256:{letter * 64}" for letter in "ab")
JAVA = ON | {"java": True}
LONG_MAX = 2**63 - 1


def template(values, *options, chart=None):
    return subprocess.run(
        [KUBERNETES / "bin/helm", "template", "martlet", chart or packaged_chart(), "--values=-", *options],
        input=json.dumps(values), text=True, capture_output=True, check=False)


def render(values, *options, **more):
    """Returns the objects by kind and name."""
    done = template(values, *options, **more)
    assert done.returncode == 0, done.stderr
    return {(found["kind"], found["metadata"]["name"]): found for found in yaml.safe_load_all(done.stdout) if found}


def pods(objects):
    """Returns the pods and pod templates by name."""
    found = {name: item["spec"].get("template", item) for (kind, name), item in objects.items()
             if kind in ["Pod", "Job", "StatefulSet", "Deployment"]}
    assert found
    return found


def images(values):
    return {name: pod["spec"]["containers"][0]["image"] for name, pod in pods(render(values)).items()}


@pytest.mark.parametrize("values, message", [
    ({"broker": {}}, "'broker' not allowed"),
    ({"controllers": {"replicas": 2}}, "/controllers/replicas"),
    ({"brokers": {"replicas": 2}}, "below controllers.replicas=3"),
    ({"config": {"log.dirs": "/tmp"}}, "sets log.dirs itself"),
    ({"external": ON}, "open the cluster to anyone"),
    ({"console": ON | {"ingress": {"host": "kafka.test"}}}, "open the cluster to anyone"),
    (SECURED | {"external": ON}, "Set external.domain"),
    ({"tls": {"existingSecret": "certificate"}}, "need tls.enabled"),
    ({"provisioning": {"cluster": {"acls": [{}]}}}, "need sasl.enabled"),
    ({"fullnameOverride": "a" * 41}, "at most 40 characters"),
    ({"image": {"tag": f"1@{DIGEST}"}, "connect": JAVA}, "Set connect.image.digest"),
    ({"image": {"digest": DIGEST}, "connect": ON | {"image": {"repository": "own"}}}, "Set connect.image.digest"),
    ({"image": {"tag": f"1@{DIGEST}", "digest": DIGEST}}, "already has a digest"),
    ({"config": {"log.flush.interval.messages": LONG_MAX}}, "rounded config.log.flush.interval.messages"),
    ({"connect": {"config": {"a": -(2**53) - 1}}}, "rounded connect.config.a"),
    ({"provisioning": {"cluster": {"topics": [{"name": "a", "configs": {"flush.ms": LONG_MAX}}]}}},
     "rounded provisioning.cluster.topics.0.configs.flush.ms"),
    ({"maintenance": ["broker-3"]}, "no pod martlet-broker-3"),
    ({"maintenance": ["controller-0"]}, "no pod martlet-controller-0"),
    ({"jobs": {"pod": {"sidecars": [{"name": "a", "image": "a"}]}}}, "keep the Jobs from finishing"),
    ({"connect": ON | {"plugins": [{"name": "a", "image": "a", "path": "/a"}]}}, "needs connect.java"),
    ({"connect": ON | {"serviceAccount": {"annotations": {"a": "b"}}}}, "needs connect.serviceAccount.create"),
    (SECURED | {"connect": ON | {"config": {"listeners": "https://:8443,HTTP://:8083"}}}, "in clear text"),
    (SECURED | {"connect": ON | {"config": {"admin.listeners": "http://:8084"}}}, "in clear text"),
    (SECURED | {"connect": ON | {"config": {"rest.advertised.listener": "http"}}}, "in clear text")])
def test_values_are_rejected(values, message):
    done = template(values)
    assert done.returncode == 1 and message in done.stderr


def test_long_image_reference_reaches_every_pod():
    repository = "123456789012.registry.eu-central-1.example.com/platform/streaming/martlet"
    values = {"image": {"repository": repository, "tag": "1"}, "connect": ON, "console": ON}
    assert set(images(values).values()) == {f"{repository}:1"}


@pytest.mark.parametrize("image, connect, nodes, workers", [
    ({"tag": "1"}, JAVA, "martlet:1", "martlet:1-java"),
    ({"tag": f"1@{DIGEST}"}, ON, f"martlet:1@{DIGEST}", f"martlet:1@{DIGEST}"),
    ({"tag": "1", "digest": DIGEST}, ON, f"martlet:1@{DIGEST}", f"martlet:1@{DIGEST}"),
    ({"tag": f"1@{DIGEST}"}, JAVA | {"image": {"digest": OTHER_DIGEST}},
     f"martlet:1@{DIGEST}", f"martlet:1-java@{OTHER_DIGEST}"),
    ({"tag": "1", "digest": DIGEST}, JAVA | {"image": {"repository": "own", "tag": "2"}},
     f"martlet:1@{DIGEST}", "own:2")])
def test_images(image, connect, nodes, workers):
    found = images({"image": image, "connect": connect})
    assert found.pop("martlet-connect") == workers and set(found.values()) == {nodes}


def test_large_numbers_are_exact():
    numbers = {"quoted": str(LONG_MAX), "largest": 2**53 - 1, "round": 10**18}
    topics = [{"name": "a", "configs": numbers}]
    values = {"config": numbers, "provisioning": {"cluster": {"topics": topics}}}
    objects = render(values, f"--set=config.flag={LONG_MAX}")
    lines = objects["ConfigMap", "martlet-broker"]["data"]["server.properties"].splitlines()
    assert {f"{key}={value}" for key, value in (numbers | {"flag": LONG_MAX}).items()} <= set(lines)
    assert yaml.safe_load(objects["ConfigMap", "martlet-provision"]["data"]["cluster.yaml"]) == {"topics": topics}


@pytest.mark.parametrize("written, mode", [("on", "on"), ('"on"', "on"), ("off", "off"), ("advise", "advise")])
def test_balancer_mode_needs_no_quotes(tmp_path, written, mode):
    (tmp_path / "values.yaml").write_text(f"config:\n  martlet.balance: {written}\n")
    objects = render({}, f"--values={tmp_path}/values.yaml")
    assert f"martlet.balance={mode}" in objects["ConfigMap", "martlet-broker"]["data"]["server.properties"].splitlines()


def test_aliases_do_not_select_each_other(tmp_path):
    (tmp_path / "charts").mkdir()
    shutil.copy(packaged_chart(), tmp_path / "charts")
    aliases = [{"name": "martlet", "version": ">0.0.0-0", "alias": alias} for alias in "ab"]
    (tmp_path / "Chart.yaml").write_text(
        json.dumps({"apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": aliases}))
    assert "Set fullnameOverride" in template({}, chart=tmp_path).stderr
    values = {alias: {"fullnameOverride": alias, "connect": ON, "console": ON} for alias in "ab"}
    assert "Set nameLabel" in template(values, chart=tmp_path).stderr
    values["b"]["nameLabel"] = "b"
    objects = render(values, chart=tmp_path)
    for (kind, name), found in objects.items():
        if selector := found.get("spec", {}).get("selector") or found.get("spec", {}).get("podSelector"):
            labels = selector.get("matchLabels", selector).items()
            selected = {pod[0] for pod, spec in pods(objects).items() if labels <= spec["metadata"]["labels"].items()}
            assert selected == {name[0]}, (kind, name)


@pytest.mark.parametrize("values", [
    {"brokers": {"replicas": 5}}, {"restartGuard": {"enabled": False}}, {"maintenance": ["broker-0"]}, {"connect": ON}])
def test_change_restarts_no_node(values):
    assert pods(render(SECURED | values))["martlet-broker"] == pods(render(SECURED))["martlet-broker"]


def test_connect_has_its_own_account_and_scrape_job():
    def account(**values):
        objects = render({"connect": ON | {"serviceAccount": values}})
        created = {name: found["metadata"]["annotations"] for (kind, name), found in objects.items()
                   if kind == "ServiceAccount" and name != "martlet"}
        return pods(objects)["martlet-connect"]["spec"].get("serviceAccountName"), created

    assert account() == (None, {})
    assert account(name="own") == ("own", {})
    assert account(create=True, annotations={"a": "b"}) == ("martlet-connect", {"martlet-connect": {"a": "b"}})
    objects = render({"connect": ON, "monitoring": ON | {"serviceMonitor": True}})
    jobs = {(name, endpoint["relabelings"][0]["replacement"])
            for endpoint in objects["ServiceMonitor", "martlet"]["spec"]["endpoints"]
            for (kind, name), found in objects.items()
            if kind == "Service" and endpoint["port"] in [port["name"] for port in found["spec"]["ports"]]}
    assert jobs == {("martlet-broker", "martlet"), ("martlet-connect", "martlet-connect")}


def test_scripts_survive_the_expansion_of_variables():
    for pod in pods(render({"connect": ON, "console": ON})).values():
        assert "$$" not in "".join(pod["spec"]["containers"][0]["command"])


def test_schema_has_every_value():
    with tarfile.open(packaged_chart()) as files:
        schema = json.load(files.extractfile("martlet/values.schema.json"))
        defaults = yaml.safe_load(files.extractfile("martlet/values.yaml"))

    def check(values, rules, path):
        rules = schema["definitions"][rules["$ref"].split("/")[-1]] if "$ref" in rules else rules
        if isinstance(values, dict) and values and not path.endswith("resources"):
            # Parent charts pass the last two.
            assert values.keys() == rules["properties"].keys() - ({"global", "enabled"} if not path else set()), path
            for key, value in values.items():
                check(value, rules["properties"][key], f"{path}.{key}")

    check(defaults, schema, "")

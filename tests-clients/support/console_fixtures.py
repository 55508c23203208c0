"""The node, gateway and browser that the tests of one module share."""

import json
import pathlib
import urllib.request
from typing import Any

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, NewTopic
from playwright.sync_api import expect, sync_playwright

from console_browser import DESK, PHONE, User, launch
from martlet_server import Server, free_port, wait_for

expect.set_options(timeout=60_000)
LOOKS = {
    "light": {"color_scheme": "light", "viewport": DESK},
    "dark": {"color_scheme": "dark", "viewport": DESK},
    "phone": {"color_scheme": "light", "viewport": PHONE},
}


class ConsoleNode(Server):
    """A node with its own gateway. It can stand in for a `Gateway`."""

    def __init__(self, folder: pathlib.Path, settings: dict[str, Any] | None = None) -> None:
        self.url = f"http://localhost:{free_port()}"
        # The overview's checks query the admin listener, so it must not be another node's.
        own = {
            "martlet.gateway.listener": self.url,
            "martlet.admin.listener": f"127.0.0.1:{free_port()}",
            "offsets.topic.num.partitions": 1,
            "transaction.state.log.num.partitions": 1,
        }
        super().__init__(folder, **own | (settings or {}))

    def start(self, seconds: float = 30.0) -> None:
        super().start(seconds)
        wait_for(lambda: "The REST API is at" in self.output.read_text(), "gateway")

    def close(self) -> None:
        """Stops the node and its gateway."""
        self.stop()

    def call(self, method: str, path: str, body: object = None) -> Any:
        """Returns the JSON response of the gateway."""
        data = None if body is None else json.dumps(body).encode()
        headers = {"Content-Type": "application/json"}
        request = urllib.request.Request(self.url + path, data, headers, method=method)
        with urllib.request.urlopen(request, timeout=60) as response:
            return json.load(response)

    def register(self, subject: str, schema: object, **more: object) -> Any:
        """Returns the ID of a schema, which is a string or is converted to JSON."""
        text = schema if isinstance(schema, str) else json.dumps(schema)
        return self.call("POST", f"/subjects/{subject}/versions", {"schema": text} | more)["id"]

    def create(self, topic, partitions=1, config=None):
        admin = AdminClient({"bootstrap.servers": self.bootstrap})
        admin.create_topics([NewTopic(topic, partitions, 1, config=config or {})])[topic].result(30)
        return topic

    def produce(self, topic, *records):
        """Produces records, given as the keyword arguments of `Producer.produce`."""
        producer = confluent_kafka.Producer({"bootstrap.servers": self.bootstrap})
        for record in records:
            producer.produce(topic, **{"partition": 0} | record)
        assert producer.flush(30) == 0

    def commit(self, group, topic, offset):
        consumer = confluent_kafka.Consumer({"bootstrap.servers": self.bootstrap, "group.id": group})
        offsets = [confluent_kafka.TopicPartition(topic, 0, offset)]
        consumer.commit(offsets=offsets, asynchronous=False)
        consumer.close()


@pytest.fixture(scope="module", name="node")
def shared_node(tmp_path_factory):
    node = ConsoleNode(tmp_path_factory.mktemp("console"))
    try:
        node.start()
        yield node
    finally:
        node.close()


@pytest.fixture(scope="module", name="browser")
def shared_browser():
    with sync_playwright() as playwright:
        browser = launch(playwright)
        yield browser
        browser.close()


@pytest.fixture(name="user")
def new_user(browser, node):
    user = User(browser, node, reduced_motion="reduce")
    yield user
    user.leave()


def check_looks(user, name, audited="light"):
    """Photographs the open page in each look, and checks its width and accessibility."""
    page = user.page
    expect(page.locator("[aria-busy=true]")).to_have_count(0)
    for look, settings in reversed(LOOKS.items()):
        page.emulate_media(color_scheme=settings["color_scheme"])
        page.set_viewport_size(settings["viewport"])
        width = page.evaluate("document.documentElement.scrollWidth")
        assert width <= settings["viewport"]["width"], f"{name} is {width} wide in {look}"
        user.shoot(f"{look}-{name}")
        if look == audited:
            user.check_access()


def forgive_rejections(user):
    """The browser logs each rejected request as an error."""
    user.errors[:] = [error for error in user.errors if "Failed to load resource" not in error]

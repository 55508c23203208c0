"""The console's page of links."""

import pytest
from playwright.sync_api import expect

from console_fixtures import check_looks, new_user, shared_browser, shared_node  # noqa: F401
from linking import ALONE, Link, create_topic, write
from share_queues import martlet


@pytest.mark.slow
def test_the_page_shows_lag_and_stopped_partitions(user, node, new_server):
    expect(user.open("links", "Links").get_by_text("No links yet.")).to_be_visible()
    source = new_server(**ALONE)
    source.start()
    for topic in ("orders", "stock"):
        create_topic(source, topic)
    assert not write(source, "orders", range(5))
    link = Link(node)
    link.create(source.bootstrap)
    link.reach("orders", [5])
    martlet(source, "topics", "--delete", "--topic", "stock")
    link.finding("deleted", "stock")
    panel = user.open("links", "Links").get_by_role("region", name="east")
    expect(panel).to_contain_text("stock: The source has no such topic.")
    expect(panel.get_by_role("row").nth(1)).to_contain_text("stockstopped11")
    expect(panel.get_by_role("row").nth(2)).to_have_text("orderscopying1000 s")
    check_looks(user, "links")

"""The guides on links run as written, and print the results that they show."""

import re

from test_manual import commands, shell  # noqa: F401

CLUSTERS = """
OLD=localhost:9092 NEW=localhost:9192
for address in $OLD $NEW; do
    martlet server --override listeners=PLAINTEXT://$address --override log.dirs=data-${address#*:} \\
        --override martlet.gateway.listener= --override offsets.topic.num.partitions=1 &> $address.log &
done
for address in $OLD $NEW; do until grep -qs "is ready" $address.log; do sleep 0.1; done; done
martlet topics --bootstrap-server $OLD --create --topic orders
seq -f 'order %g' 5 | martlet console-producer --bootstrap-server $OLD --topic orders
martlet consumer-groups --bootstrap-server $OLD --group shop --topic orders --reset-offsets --to-offset 3 --execute
martlet configs --bootstrap-server $OLD --alter --user alice --add-config 'SCRAM-SHA-256=[password=secret]'
echo promotion.quiet.ms=200 > source.properties
"""
AFTERWARDS = """
echo 'order 6' | martlet console-producer --bootstrap-server $NEW --topic orders
martlet console-consumer --bootstrap-server $NEW --topic orders --group shop --max-messages 3
"""


def check_shown_output(page, output):
    lines = [" ".join(line.split()) for line in output.splitlines()]
    for line in filter(None, commands(page, "text").splitlines()):
        assert any(one.startswith(" ".join(line.split()).rstrip("… ")) for one in lines), f"{line}\n{output}"


def test_a_group_continues_after_the_migration(shell):  # noqa: F811
    output = shell(CLUSTERS + commands("operations/links.md") + AFTERWARDS, seconds=240)
    check_shown_output("operations/links.md", output)
    assert "order 4\norder 5\norder 6\n" in output and "order 3" not in output, output


def test_the_drill_for_losing_a_region(shell):  # noqa: F811
    # Before the drill stops its nodes.
    steps, end = commands("operations/losing-a-region.md").rsplit("kill ", 1)
    retention = "for one in $EAST $WEST; do martlet topics --bootstrap-server $one --describe --topic orders; done"
    output = shell(f"{steps}{retention}\nkill {end}", seconds=240)
    assert len(re.findall(r"^Topic: orders.*[ ,]retention\.ms=-1", output, re.M)) == 2, output
    check_shown_output("operations/losing-a-region.md", output)
    assert "order 1\norder 2\norder 3\norder 6\norder 7\n" in output, output
    assert '"data":"order 4"' in output and '"data":"order 5"' in output, output

"""kafka-server-stop signals every node that it can see, so the test runs in a PID namespace of its own."""

import os
import subprocess

import pytest

from martlet_server import BINARY, free_port

ISOLATED = ["unshare", "--map-root-user", "--pid", "--fork", "--mount-proc", "--kill-child"]
SCRIPT = """
test $$ = 1
stop() { ./kafka-server-stop.sh "$@" && echo "exit 0" || echo "exit $?"; }
await() { until grep -qs 'is ready' "$1"; do kill -0 $!; sleep 0.02; done; }
stop
(cd one && exec ../kafka-server-start.sh server.properties > log 2>&1) & one=$!; await one/log
MARTLET_NODE_ID=2 ./martlet server --config two/server.properties > two/log 2>&1 & two=$!; await two/log
./martlet server "$PWD/three/server.properties" --override node.id=3 > three/log 2>&1 & three=$!; await three/log
sleep 1000 & other=$!
stop --node-id=4
stop --process-role=broker
SIGNAL=WINCH stop 2>&1
stop --node-id=2 --process-role=broker; wait $two; kill -0 $one $three
SIGNAL=KILL stop --node-id 3; wait $three || echo "killed $?"; kill -0 $one
stop --process-role=controller,broker; wait $one
./martlet server "$PWD/one/server.properties" > log 2>&1 & one=$!; await log
stop; wait $one; kill -0 $other
"""


def test_stops_only_the_selected_nodes(tmp_path):
    if subprocess.run([*ISOLATED, "true"], check=False).returncode != 0:
        pytest.skip("PID namespaces are not available")
    for name in "martlet", "kafka-server-start.sh", "kafka-server-stop.sh":
        (tmp_path / name).symlink_to(BINARY)
    for node_id, name in enumerate(["one", "two", "three"], 1):
        (tmp_path / name).mkdir()
        controller = f"127.0.0.1:{free_port()}"
        (tmp_path / name / "server.properties").write_text(
            f"process.roles=broker,controller\nnode.id=1\nlog.dirs={tmp_path / name}/data\n"
            f"listeners=PLAINTEXT://127.0.0.1:{free_port()},CONTROLLER://{controller}\n"
            f"controller.listener.names=CONTROLLER\ncontroller.quorum.voters={node_id}@{controller}\n")
    done = subprocess.run(
        [*ISOLATED, "bash", "-ec", SCRIPT], cwd=tmp_path, env=os.environ | {"MARTLET_ADMIN_LISTENER": ""},
        stdout=subprocess.PIPE, text=True, timeout=120, check=True)
    none = ["No kafka server to stop", "exit 1"]
    assert done.stdout.splitlines() == [
        *none * 3, "SIGNAL=WINCH is not supported. Use one of CONT, HUP, INT, KILL, QUIT, STOP, TERM.", "exit 1",
        "When both node-id and process-role are provided, the value for node-id will take precedence", "exit 0",
        "exit 0", "killed 137", "exit 0", "exit 0"]

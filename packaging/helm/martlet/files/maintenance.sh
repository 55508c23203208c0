#!/bin/bash
# Keeps a pod running without its node, for commands that need the node stopped.

is_in_maintenance() { grep -qsx "$POOL-${POD_NAME##*-}" /etc/nodes/maintenance; }

# Returns when the pod is no longer listed in `maintenance`.
hold() {
    set_state held
    # `kubectl exec` does not see the variables that this script has exported.
    {
        cat /etc/martlet/server.properties
        printf '\n%s' "node.id=$MARTLET_NODE_ID" "process.roles=$MARTLET_PROCESS_ROLES" "listeners=$MARTLET_LISTENERS" \
            "advertised.listeners=$MARTLET_ADVERTISED_LISTENERS" "controller.quorum.voters=$MARTLET_CONTROLLER_QUORUM_VOTERS"
    } > /tmp/server.properties
    # The pod passes its liveness probe, and fails its readiness probe.
    mkdir -p /tmp/held
    echo held > /tmp/held/health
    httpd -f -p 9404 -h /tmp/held &
    local probes=$!
    trap exit TERM
    echo "The pod is held for maintenance, and its node is stopped. The node's config is /tmp/server.properties."
    while is_in_maintenance; do sleep 1; done
    trap - TERM
    kill $probes
    wait $probes || true # It reports the signal.
    echo "The maintenance has ended."
}

#!/bin/bash
# How the pods of one StatefulSet see each other. A pod is named by its host name.
STATE_PORT=9405

# Serves the pod's state to its peers: running, held, or one of those in await-turn.sh.
serve_state() {
    mkdir -p /tmp/state
    set_state running
    httpd -f -p $STATE_PORT -h /tmp/state &
}

set_state() { echo "$1" > /tmp/state/new && mv /tmp/state/new /tmp/state/state; }

# Prints "unknown" for a pod that is down, or is from a chart without the restart guard.
state_of() { http_get "http://$1:$STATE_PORT/state" 2> /dev/null || echo unknown; }

ordinal_of() {
    local pod=${1%%.*}
    echo "${pod##*-}"
}

# pods_of DOMAIN VOTERS: prints the voters and the other pods that have an address, in order.
# The number of replicas is not a variable, because scaling must restart no pod.
pods_of() {
    local ordinal pod gap=0
    for ((ordinal = 0; gap < 2; ordinal++)); do
        pod=${1%%.*}-$ordinal.$1
        if [[ $2 == *@$pod:* ]] || resolves "$pod"; then
            echo "$pod"
            gap=0
        else
            gap=$((gap + 1))
        fi
    done
}

is_serving() { http_get "http://$1:9404/ready" > /dev/null 2>&1; }

# Whether a node has caught up since its start, and is in contact with the active controller.
is_caught_up() { http_get "http://$1:9404/ready?in-sync&quorum" > /dev/null 2>&1; }

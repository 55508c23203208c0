#!/bin/bash
# Derives the node's identity from its pod, formats a new volume, and runs the node.
ordinal=${POD_NAME##*-}
host=$POD_NAME.$POD_DOMAIN
export MARTLET_NODE_ID=$((FIRST_NODE_ID + ordinal))
roles='' listeners='' advertised=''
add_listener() {
    listeners+=,$1://:$2
    advertised+=,$1://${3:-$host:$2}
}
if [[ $POOL == broker ]]; then
    roles=,broker
    add_listener CLIENT 9092
    add_listener INTERNAL 9094
    if [[ ${EXTERNAL_HOST:-} == *:* ]]; then EXTERNAL_HOST=[$EXTERNAL_HOST]; fi
    if [[ ${EXTERNAL_HOST:-} ]]; then
        add_listener EXTERNAL 9095 "$EXTERNAL_HOST:$((${FIRST_NODE_PORT:-0} ? FIRST_NODE_PORT + ordinal : 9095))"
    fi
fi
format=(--ignore-formatted)
is_new() { [[ ! -f /var/lib/martlet/data/meta.properties ]]; }
# The Service leads only to ready brokers.
cluster_runs() { nc -z -w 5 "$BOOTSTRAP" 9094 2> /dev/null; }
if [[ ,$MARTLET_CONTROLLER_QUORUM_VOTERS == *,$MARTLET_NODE_ID@* ]]; then
    roles+=,controller
    add_listener CONTROLLER 9093
    if [[ ${ADMIN_PASSWORD:-} ]]; then format+=(--add-scram "SCRAM-SHA-512=[name=admin,password=$ADMIN_PASSWORD]"); fi
fi
export MARTLET_PROCESS_ROLES=${roles#,} MARTLET_LISTENERS=${listeners#,} MARTLET_ADVERTISED_LISTENERS=${advertised#,}
if [[ ${MARTLET_BROKER_RACK-none} == '' ]]; then
    fail "The pod lacks the label that rack.label names. Have Kubernetes copy it from the node, or disable rack."
fi
if [[ ${NODE_PASSWORD:-}${ADMIN_PASSWORD:-} == *[^[:alnum:]]* ]]; then
    fail "node-password and admin-password may contain only letters and digits. Correct the Secret."
fi

# Stops the table writer, the gateway and the Connect worker of this node, which starts them again.
restart_children() {
    local child
    for child in $(ps -o pid,ppid,args | awk -v node="$MAIN_PID" '$2 == node && / node-[a-z]+$/ { print $1 }'); do
        kill "$child" || echo "Process $child has already ended."
    done
}

write_node_properties # for `kubectl exec`
follow_tls_secret restart_children
serve_state
if is_in_maintenance; then hold; fi
set_state running

if is_new && [[ $roles == *controller ]] && cluster_runs; then
    echo "The volume is new and the cluster exists, so this controller votes only after it has caught up."
    format+=(--replacement)
fi
# Volumes may be older than their claims, from which the chart takes the ID unless clusterId is set.
if [[ ! ${IS_CLUSTER_ID_SET:-} ]]; then
    if ! is_new; then
        CLUSTER_ID=$(sed -n 's/^cluster.id=//p' /var/lib/martlet/data/meta.properties)
    elif cluster_runs; then
        CLUSTER_ID=$(as_node cluster cluster-id | awk '{ print $NF }')
    fi
fi
if [[ $POOL == broker ]]; then recall_min_isr; fi
martlet storage format --config /etc/martlet/server.properties --cluster-id "$CLUSTER_ID" "${format[@]}"
if [[ $POOL == broker ]]; then follow_min_isr & fi
exec martlet server --config /etc/martlet/server.properties

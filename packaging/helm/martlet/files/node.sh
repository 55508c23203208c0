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
format=(--ignore-formatted --cluster-id "$CLUSTER_ID")
if [[ ,$MARTLET_CONTROLLER_QUORUM_VOTERS == *,$MARTLET_NODE_ID@* ]]; then
    roles+=,controller
    add_listener CONTROLLER 9093
    if [[ ${ADMIN_PASSWORD:-} ]]; then format+=(--add-scram "SCRAM-SHA-512=[name=admin,password=$ADMIN_PASSWORD]"); fi
    # The Service leads only to ready brokers. If there is one, this voter may have lost its log.
    if [[ ! -f /var/lib/martlet/data/meta.properties ]] && nc -z -w 5 "$BOOTSTRAP" 9094 2> /dev/null; then
        echo "The volume is new and the cluster exists, so this controller votes only after it has caught up."
        format+=(--replacement)
    fi
fi
export MARTLET_PROCESS_ROLES=${roles#,} MARTLET_LISTENERS=${listeners#,} MARTLET_ADVERTISED_LISTENERS=${advertised#,}
if [[ ${MARTLET_BROKER_RACK-none} == '' ]]; then
    fail "The pod lacks the label that rack.label names. Have Kubernetes copy it from the node, or disable rack."
fi
if [[ ${NODE_PASSWORD:-}${ADMIN_PASSWORD:-} == *[^[:alnum:]]* ]]; then
    fail "node-password and admin-password may contain only letters and digits. Correct the Secret."
fi
write_node_properties # for `kubectl exec`
follow_keystore
martlet storage format --config /etc/martlet/server.properties "${format[@]}"
exec martlet server --config /etc/martlet/server.properties

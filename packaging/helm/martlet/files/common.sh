#!/bin/bash
# The start of each container's script. The templates set the variables in capitals.
set -euo pipefail

fail() {
    echo "$*" >&2
    exit 1
}

# A PEM key store is one file, and a TLS Secret has two.
write_keystore() {
    { cat /etc/tls/tls.key && echo && cat /etc/tls/tls.crt; } > /tmp/keystore.new
    cmp -s /tmp/keystore.new /tmp/keystore.pem || mv /tmp/keystore.new /tmp/keystore.pem
}

# Keeps the key store up to date with the Secret, so that a renewal needs no restart.
follow_keystore() {
    [[ -f /etc/tls/tls.key ]] || return 0
    write_keystore
    while sleep 10; do write_keystore; done &
}

# client_properties [MECHANISM [USER PASSWORD]]
client_properties() {
    echo "security.protocol=$PROTOCOL"
    if [[ $PROTOCOL == *SSL ]]; then printf '%s\n' ssl.truststore.{type=PEM,location=/etc/tls/ca.crt}; fi
    [[ $PROTOCOL == SASL* ]] || return 0
    echo "sasl.mechanism=$1"
    local module=scram.ScramLoginModule
    if [[ $1 == PLAIN ]]; then module=plain.PlainLoginModule; fi
    if (($# > 1)); then
        echo "sasl.jaas.config=org.apache.kafka.common.security.$module required username=\"$2\" password=\"$3\";"
    fi
}

# Writes a client config with the nodes' credentials, which do not depend on the cluster's metadata.
write_node_properties() {
    {
        client_properties PLAIN node "${NODE_PASSWORD:-}"
        if [[ -f /etc/tls/tls.key ]] && write_keystore; then
            printf '%s\n' ssl.keystore.{type=PEM,location=/tmp/keystore.pem}
        fi
        printf '%s\n' request.timeout.ms=10000 default.api.timeout.ms=20000
    } > /tmp/node.properties
}

as_node() {
    write_node_properties
    martlet "$@" --bootstrap-server "$BOOTSTRAP:9094" --command-config /tmp/node.properties
}

# Reads the output of `topics --describe`, and prints the brokers from $BROKERS on that hold replicas.
surplus_brokers() {
    awk -v count="$BROKERS" '{
        for (field = 1; field < NF; field++) if ($field == "Replicas:")
            for (n = split($(field + 1), ids, ","); n; n--) if (ids[n] + 0 >= count) print ids[n]
    }' | sort -nu | paste -sd,
}

#!/bin/bash
# The start of each container's script. The templates set the variables in capitals.
set -euo pipefail
# The container's first process. Kubernetes would reduce two dollar signs to one.
# shellcheck disable=SC2034  # Later scripts use it.
MAIN_PID=$BASHPID

fail() {
    echo "$*" >&2
    exit 1
}

# A PEM key store is one file, and a TLS Secret has two.
write_keystore() {
    { cat /etc/tls/tls.key && echo && cat /etc/tls/tls.crt; } > /tmp/keystore.new
    cmp -s /tmp/keystore.new /tmp/keystore.pem || mv /tmp/keystore.new /tmp/keystore.pem
}

# follow_tls_secret COMMAND...: keeps the key store up to date, so that a renewal needs no restart.
# Kafka clients read their trust store only once, so COMMAND restarts them when the CAs change.
follow_tls_secret() {
    [[ $PROTOCOL == *SSL ]] || return 0
    local trusted current
    trusted=$(cat /etc/tls/ca.crt)
    if [[ -f /etc/tls/tls.key ]]; then write_keystore; fi
    while sleep 10; do
        if [[ -f /etc/tls/tls.key ]]; then write_keystore; fi
        if current=$(cat /etc/tls/ca.crt) && [[ $current != "$trusted" ]]; then
            trusted=$current
            echo "ca.crt has changed. Restarting the processes that have loaded the old one."
            "$@"
        fi
    done &
}

# Only a negative response proves that a name does not exist: a timeout does not.
is_absent() { [[ $(nslookup -type=a "$1." 2>&1) == *NXDOMAIN* ]]; }
resolves() { [[ $(nslookup -type=a "$1." 2>&1) == *Name:* ]]; }

# http_get URL [OPTION...]: prints the body of a successful response within 4 seconds.
# BusyBox's wget has no timeout, and its `timeout` would leave a zombie for each call.
http_get() (
    wget -q -Y off -O - "${@:2}" "$1" &
    request=$!
    sleep 4 > /dev/null 2>&1 &
    status=0
    wait -n "$request" $! || status=$?
    # One of the two has ended.
    if kill "$request" 2> /dev/null; then status=1; else kill $! 2> /dev/null || true; fi
    wait
    exit "$status"
)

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

# Runs a tool with those credentials, against $BROKER or else any ready broker.
as_node() {
    [[ -f /tmp/node.properties ]] || write_node_properties
    martlet "$@" --bootstrap-server "${BROKER:-$BOOTSTRAP}:9094" --command-config /tmp/node.properties
}

# Reads the output of `topics --describe`, and prints the brokers from $BROKERS on that hold replicas.
surplus_brokers() {
    awk -v count="$BROKERS" '{
        for (field = 1; field < NF; field++) if ($field == "Replicas:")
            for (n = split($(field + 1), ids, ","); n; n--) if (ids[n] + 0 >= count) print ids[n]
    }' | sort -nu | paste -sd,
}

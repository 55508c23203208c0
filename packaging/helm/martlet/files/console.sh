#!/bin/bash
# Runs the gateway, which has no credentials of its own.
client_properties SCRAM-SHA-512 > /tmp/client.properties
scheme=http
if [[ $PROTOCOL == *SSL ]]; then
    scheme=https
    follow_tls_secret kill "$MAIN_PID"
    printf '%s\n' ssl.keystore.{type=PEM,location=/tmp/keystore.pem} > /tmp/listener.properties
    set -- --listener-config /tmp/listener.properties "$@"
fi
exec martlet gateway --bootstrap-server "$BOOTSTRAP:9092" --command-config /tmp/client.properties \
    --listener "$scheme://:8082" "$@"

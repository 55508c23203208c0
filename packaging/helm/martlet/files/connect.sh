#!/bin/bash
# Runs a Connect worker. Its stable name lets it take its tasks back after a restart.
{
    echo "bootstrap.servers=$BOOTSTRAP:9092"
    echo "rest.advertised.host.name=$POD_NAME.$POD_DOMAIN"
    for prefix in '' producer. consumer. admin.; do
        client_properties SCRAM-SHA-512 admin "${ADMIN_PASSWORD:-}" | sed "s/^/$prefix/"
    done
    cat /etc/martlet/worker.properties
} > /tmp/worker.properties
# The probes have a user of their own, whose password does not leave the pod.
probe_password=$(head -c 32 /dev/urandom | sha256sum | cut -c 1-32)
if [[ $PROTOCOL == SASL* ]]; then
    basic=org.apache.kafka.connect.rest.basic.auth.extension
    echo "rest.extension.classes=$basic.BasicAuthSecurityRestExtension" >> /tmp/worker.properties
    printf '%s\n' "admin=$ADMIN_PASSWORD" "probe=$probe_password" > /tmp/users.properties
    echo "KafkaConnect { $basic.PropertyFileLoginModule required file=\"/tmp/users.properties\"; };" > /tmp/jaas.conf
    export KAFKA_OPTS="${KAFKA_OPTS:-} -Djava.security.auth.login.config=/tmp/jaas.conf"
fi

# Workers forward requests to each other by name. A certificate holds its names as plain text.
if [[ ${CHECK_CERTIFICATE:-} && -f /etc/tls/tls.crt ]]; then
    names=$(awk '/-END/ { exit } inside; /-BEGIN/ { inside = 1 }' /etc/tls/tls.crt | tr -d '\r' | base64 -d | strings)
    if [[ $names != *".$POD_DOMAIN"* ]]; then
        fail "The certificate in the TLS Secret does not cover *.$POD_DOMAIN, which Connect needs for HTTPS." \
            "Add that name and $POD_DOMAIN to it."
    fi
fi

# relay live|health|metrics: responds to a CGI request on port 9404, which needs no credentials.
relay() {
    local body errors=/tmp/relay-$BASHPID path=${1/live/health}
    if body=$(http_get "http://127.0.0.1:9406/$path" --header "Authorization: Basic $credentials" 2> $errors); then
        printf 'Content-Type: text/plain; version=0.0.4\r\n\r\n%s\n' "$body"
    # Any status shows that the worker is alive. Only users from connect.config cause a 401.
    elif [[ $1 == live && $(< $errors) == *HTTP/1.1* || $1 == health && $(< $errors) == *'HTTP/1.1 401'* ]]; then
        printf 'Content-Type: text/plain\r\n\r\nThe worker responds.\n'
    else
        printf 'Status: 503 Service Unavailable\r\n\r\n%s\n' "$(< $errors)"
    fi
    rm $errors
}
mkdir -p /tmp/relay/cgi-bin
credentials=$(printf %s "probe:$probe_password" | base64)
for path in live health metrics; do
    printf '%s\n' '#!/bin/bash' "$(declare -p credentials)" "$(declare -f http_get relay)" "relay $path" \
        > /tmp/relay/cgi-bin/$path
    chmod +x /tmp/relay/cgi-bin/$path
done
httpd -f -p 9404 -h /tmp/relay &

follow_tls_secret kill "$MAIN_PID"

# This shell stays the container's first process, because it must reap the CGI scripts that httpd orphans.
martlet connect-distributed /tmp/worker.properties &
worker=$!
trap 'kill $worker; wait $worker; exit' TERM
wait $worker

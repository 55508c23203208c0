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
if [[ $PROTOCOL == SASL* ]]; then
    basic=org.apache.kafka.connect.rest.basic.auth.extension
    echo "rest.extension.classes=$basic.BasicAuthSecurityRestExtension" >> /tmp/worker.properties
    echo "admin=$ADMIN_PASSWORD" > /tmp/users.properties
    echo "KafkaConnect { $basic.PropertyFileLoginModule required file=\"/tmp/users.properties\"; };" > /tmp/jaas.conf
    export KAFKA_OPTS="${KAFKA_OPTS:-} -Djava.security.auth.login.config=/tmp/jaas.conf"
fi
exec martlet connect-distributed /tmp/worker.properties

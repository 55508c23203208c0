#!/bin/bash
# Sends a record through the clients' listener and reads it back, runs `doctor`, and fails if a
# partition is offline.
client_properties SCRAM-SHA-512 admin "${ADMIN_PASSWORD:-}" > /tmp/client.properties
as_client() { martlet "$@" --bootstrap-server "$BOOTSTRAP:9092" --command-config /tmp/client.properties; }

topic=helm-test-$(date +%s)
as_client topics --create --topic "$topic" --partitions 1
trap 'as_client topics --delete --topic "$topic"' EXIT
echo swift | as_client console-producer --topic "$topic"
record=$(as_client console-consumer --topic "$topic" --partition 0 --offset earliest --max-messages 1 --timeout-ms 30000)
[[ $record == swift ]] || fail "Sent the record 'swift' and received '$record'."
# Exit code 1 means findings, and 3 that a query failed. Both may concern applications rather than the installation.
as_client doctor || (($? == 1 || $? == 3))
offline=$(as_client topics --describe --unavailable-partitions)
[[ ! $offline ]] || fail "Partitions have no leader. Start their brokers, or raise brokers.replicas again:" "$offline"

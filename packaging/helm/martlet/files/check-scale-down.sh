#!/bin/bash
# Fails an upgrade that would remove a broker with replicas.

# Argo CD runs this before the first installation too.
if is_absent "$BROKER_DOMAIN"; then exit 0; fi
if ! topics=$(as_node topics --describe); then
    # An upgrade that removes no pod may be the one that repairs the cluster.
    if is_absent "${BROKER_DOMAIN%%.*}-$BROKERS.$BROKER_DOMAIN"; then exit 0; fi
    fail "Cannot check that the brokers from $BROKERS on hold no replicas. Repair the cluster before you scale it down."
fi
surplus=$(surplus_brokers <<< "$topics")
if [[ $surplus ]]; then
    fail "brokers.replicas=$BROKERS would remove brokers that hold replicas: $surplus." \
        "First run this in a broker's pod: martlet rebalance execute --drain $surplus" \
        "--bootstrap-server localhost:9094 --command-config /tmp/node.properties"
fi

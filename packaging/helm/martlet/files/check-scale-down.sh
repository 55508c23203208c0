#!/bin/bash
# Keeps an upgrade from removing a broker with replicas: it waits for the balancer to drain that broker,
# or fails if the balancer is not on.

# The next upgrade deletes a Job that Helm has stopped waiting for.
trap 'exit 1' TERM

# Argo CD runs this before the first installation too.
if is_absent "$BROKER_DOMAIN"; then exit 0; fi
if ! topics=$(as_node topics --describe); then
    # An upgrade that removes no pod may be the one that repairs the cluster.
    if is_absent "${BROKER_DOMAIN%%.*}-$BROKERS.$BROKER_DOMAIN"; then exit 0; fi
    fail "Cannot check that the brokers from $BROKERS on hold no replicas. Repair the cluster before you scale it down."
fi
# This needs the controllers, which the upgrade may be about to repair.
unmark_kept_brokers || echo "Cannot remove the marks of an earlier scale-down. The hook after the upgrade will retry."

surplus=$(surplus_brokers <<< "$topics")
if is_balancer_on; then
    # An empty broker needs a mark too, or the balancer could fill it before it stops.
    registered=$(as_node cluster list-endpoints --include-fenced-brokers)
    leaving=$(union "$surplus" "$(awk -v count="$BROKERS" 'NR > 1 && $1 >= count { print $1 }' <<< "$registered")")
    [[ $leaving ]] || exit 0
    check_drain "$topics"
    drain "$leaving"
elif [[ $surplus ]]; then
    remedy="First run"
    if [[ $BALANCE == on ]]; then
        head -n 1 /tmp/balancer-error
        remedy="The values have martlet.balance=on, but the running cluster does not report that. Upgrade with the"
        remedy+=" previous brokers.replicas first, check martlet rebalance status, and then lower it. Or run"
    fi
    fail "brokers.replicas=$BROKERS would remove brokers that hold replicas: $surplus." \
        "$remedy this in a broker's pod: martlet rebalance execute --drain $surplus" \
        "--bootstrap-server localhost:9094 --command-config /tmp/node.properties"
fi

#!/bin/bash
# Applies provisioning.cluster, unregisters the brokers that a scale-down has removed, and removes its marks.
# The nodes are super users, which a cluster does not reveal.
if [[ -f /etc/martlet/cluster.yaml ]]; then
    as_node apply -f /etc/martlet/cluster.yaml --wait 240 --update-secrets --assume-access "$@"
fi

# A registered broker receives replicas of new topics even while it is down.
while
    registered=$(as_node cluster list-endpoints --include-fenced-brokers)
    removed=$(awk -v count="$BROKERS" 'NR > 1 && $1 >= count' <<< "$registered")
    [[ $removed == *unfenced* ]]
do sleep 1; done
if [[ $removed ]]; then
    surplus=$(as_node topics --describe | surplus_brokers)
    if [[ $surplus ]]; then
        fail "These removed brokers have received replicas: $surplus. Raise brokers.replicas again, and drain them."
    fi
    # A mark that outlives its broker would keep the next one with that ID empty.
    adopt_marks "$(awk '{ print $1 }' <<< "$removed" | paste -sd,)"
    while read -r id _; do as_node cluster unregister --id "$id"; done <<< "$removed"
fi
remove_own_marks

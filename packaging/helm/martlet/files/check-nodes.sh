#!/bin/bash
# Fails an upgrade while a node is down or behind. It needs only port 9404, because the upgrade may
# change the credentials.

# Whether the balancer is on, and only the new replicas of moves are out of sync. Moves may take hours.
only_moves_lag() {
    local lagging
    is_balancer_on && lagging=$(as_node topics --describe --under-replicated-partitions) || return
    awk -F '\t' '{
        split("", field)
        for (n = 1; n <= NF; n++) if (split($n, pair, ": ") == 2) field[pair[1]] = pair[2]
        exempt = "," field["Isr"] "," field["Adding Replicas"] ","
        for (n = split(field["Replicas"], ids, ","); n; n--) if (!index(exempt, "," ids[n] ",")) exit 1
    }' <<< "$lagging"
}

# obstacle DOMAIN: prints why the pods of a StatefulSet should not restart now, or nothing.
obstacle() {
    local pods pod name metrics serving=() down=() is_guarded=true
    mapfile -t pods < <(pods_of "$1" "$VOTERS")
    for pod in "${pods[@]}"; do
        if is_serving "$pod"; then
            serving+=("$pod")
            if [[ $(state_of "$pod") == unknown ]]; then is_guarded=false; fi
        fi
        is_caught_up "$pod" || down+=("$pod")
    done
    # Without a working node, there is nothing to protect. Argo CD runs this before an installation too.
    ((${#down[@]} < ${#pods[@]})) || return 0
    for pod in "${down[@]}"; do
        # Kubernetes replaces the highest pod first, and continues only when that is ready.
        if [[ $pod == "${pods[-1]}" ]]; then continue; fi
        # Upgrades start and end maintenance. Guarded pods outwait it if they are to be replaced.
        name=${1%%.*}
        if $is_guarded && [[ " $MAINTENANCE " == *" ${name##*-}-$(ordinal_of "$pod") "* || $(state_of "$pod") == held ]]; then
            continue
        fi
        echo "${pod%%.*} is down or catching up"
        return
    done
    # The metric does not tell which replica is behind.
    ((${#down[@]} == 0)) || return 0
    for pod in "${serving[@]}"; do
        if ! metrics=$(http_get "http://$pod:9404/metrics" 2> /dev/null); then
            echo "${pod%%.*} does not return its metrics"
            return
        elif grep -q '^kafka_server_replicamanager_underreplicatedpartitions [1-9]' <<< "$metrics" && ! only_moves_lag; then
            echo "${pod%%.*} leads partitions with replicas that are out of sync"
            return
        fi
    done
}

while
    reason=$(for domain in $POOL_DOMAINS; do obstacle "$domain"; done)
    [[ $reason ]]
do
    if ((SECONDS >= CHECK_SECONDS)); then
        fail "The upgrade could stop a second node, because ${reason//$'\n'/, and }." \
            "Repair that first. If this upgrade is the repair, set restartGuard.enabled=false."
    fi
    sleep 2
done

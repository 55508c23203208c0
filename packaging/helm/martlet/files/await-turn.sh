#!/bin/bash
# A node's preStop hook. Whatever has deleted the pod, the node keeps running until no other one of its
# StatefulSet is down or behind. Kubernetes sends SIGTERM when this script ends.
#
# Deleted pods take turns by their states. A pod that could stop is `next`, unless a lower one is. Others
# are `waiting`. A pod stops only if it alone is `next`, and stays so until its container has ended.

# A peer without this hook may have been told to stop an instant ago, so one good round is not enough.
CALM_ROUNDS=4
self=$POD_NAME.$POD_DOMAIN

# Kubernetes discards the output of a hook, so this writes to the container's log.
log() { echo "Restart guard: $*" > /proc/1/fd/1; }

# Prints the other brokers that are missing from the ISR of a partition with a leader.
lagging_brokers() {
    BROKER=$self as_node topics --describe --under-replicated-partitions | awk -F '\t' -v self="$(ordinal_of "$self")" '{
        split("", field)
        for (n = 1; n <= NF; n++) if (split($n, pair, ": ") == 2) field[pair[1]] = pair[2]
        if (field["Leader"] !~ /^[0-9]/) next
        exempt = "," field["Isr"] "," field["Adding Replicas"] "," self ","
        for (n = split(field["Replicas"], ids, ","); n; n--) if (!index(exempt, "," ids[n] ",")) print ids[n]
    }' | sort -nu | paste -sd,
}

# obstacle PEER...: prints why stopping now would be unsafe, or nothing.
obstacle() {
    local peer lagging
    for peer; do
        if ! is_caught_up "$peer"; then
            echo "${peer%%.*} is down or catching up"
            return
        fi
    done
    [[ $POOL == broker ]] || return 0
    if ! lagging=$(lagging_brokers 2> /tmp/guard-error); then
        echo "the replicas cannot be checked: $(head -n 1 /tmp/guard-error)"
    elif [[ $lagging ]]; then
        echo "broker $lagging has replicas that are out of sync"
    fi
}

state=waiting calm=0 logged=''
while ((calm < CALM_ROUNDS)); do
    set_state $state
    if resolves "$UNGUARDED"; then log "restartGuard.enabled is false, so the node stops now." && exit; fi
    if is_absent "$POD_DOMAIN"; then log "the release is uninstalled, so the node stops now." && exit; fi

    mapfile -t peers < <(pods_of "$POD_DOMAIN" "$MARTLET_CONTROLLER_QUORUM_VOTERS" | grep -vxF "$self")
    reason=$(obstacle "${peers[@]}")
    was=$state state=next deleted=0
    # A blocked pod does not keep the turn, because restarting the other one may be the repair.
    if [[ $reason ]]; then state=waiting; fi
    for peer in "${peers[@]}"; do
        case $(state_of "$peer") in
            waiting) deleted=$((deleted + 1)) ;;
            next)
                deleted=$((deleted + 1)) reason=${reason:-${peer%%.*} stops first}
                if (($(ordinal_of "$peer") < $(ordinal_of "$self"))); then state=waiting; fi
                ;;
            together) state=together && break ;;
        esac
    done
    # No rollout or drain deletes three pods at once, so this is a deliberate stop of all.
    if [[ $state == together ]] || ((deleted >= 2 && deleted == ${#peers[@]})); then
        set_state together
        log "all pods are deleted, so they stop together."
        sleep 5 # The peers must see this state.
        exit
    fi

    if ! is_serving 127.0.0.1; then
        reason='' # The node is down already, and replacing it may be the repair.
    elif [[ $was != next && ! $reason ]]; then
        calm=0 && continue # The peers have yet to see the new state.
    fi
    if [[ $reason ]]; then calm=0; else calm=$((calm + 1)); fi
    if [[ $reason && $reason != "$logged" ]]; then
        log "the pod is deleted, but the node keeps running because $reason." \
            "To stop it anyway, upgrade with restartGuard.enabled=false."
        logged=$reason
    fi
    sleep 1
done
log "the node stops now."

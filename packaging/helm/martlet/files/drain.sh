#!/bin/bash
# Has the balancer drain the brokers from $BROKERS on. The metadata decides when they are empty; the
# balancer's status only explains the wait.
POLL_SECONDS=3
# The time beyond the balancer's interval after which its status reflects a change.
STATUS_DELAY_SECONDS=15

# Prints the problems that keep replicas on the brokers from $BROKERS on.
drain_problems() {
    balancer_problems | awk -v count="$BROKERS" 'match($0, /cannot leave brokers? [0-9, ]+/) {
        for (n = split(substr($0, RSTART, RLENGTH), ids, /[^0-9]+/); n; n--) if (ids[n] + 0 >= count) { print; next }
    }
    /^The controller rejects/'
}

# Prints the seconds for which the status may still show an obstacle that has gone.
status_lifetime() {
    local configs interval
    configs=$(as_node configs --describe --all --broker "$(balancer_field broker)") || return
    interval=$(sed -n 's/^ *martlet.balance.interval.ms=\([0-9]*\) .*/\1/p' <<< "$configs")
    echo $((interval / 1000 + STATUS_DELAY_SECONDS))
}

# Reads the output of `topics --describe`, and prints up to ten topics with more than $BROKERS replicas.
oversized_topics() {
    awk -F '\t' -v count="$BROKERS" '{
        split("", field)
        for (n = 1; n <= NF; n++) if (split($n, pair, ": ") == 2) field[pair[1]] = pair[2]
        replicas = split(field["Replicas"], ids, ",") - split(field["Removing Replicas"], ids, ",")
        if (replicas > count && !seen[field["Topic"]]++ && ++shown <= 10) print field["Topic"]
    }' | paste -sd,
}

# Reads the output of `topics --describe`, and prints the number of replicas on the brokers from $BROKERS on.
count_surplus_replicas() {
    awk -v count="$BROKERS" '{
        for (field = 1; field < NF; field++) if ($field == "Replicas:" && $(field - 1) !~ /^(Adding|Removing)$/)
            for (n = split($(field + 1), ids, ","); n; n--) total += ids[n] + 0 >= count
    } END { print total + 0 }'
}

# check_drain TOPICS: fails if a drain would be in vain, before it has moved anything.
check_drain() {
    local oversized
    oversized=$(oversized_topics <<< "$1")
    if [[ $oversized ]]; then
        fail "brokers.replicas=$BROKERS is below the replication factor of these topics: $oversized." \
            "Keep more brokers, or remove replicas with martlet reassign-partitions."
    elif [[ $(balancer_field activity) == paused && $(surplus_brokers <<< "$1") ]]; then
        fail "Cannot drain the brokers from $BROKERS on. $(balancer_field explanation) Then repeat the upgrade."
    fi
}

# drain_obstacle IDS ARE-MARKS-NEW: prints why these brokers will not become empty, or nothing.
drain_obstacle() {
    local activity
    activity=$(balancer_field activity)
    if ! are_marked "$1"; then
        echo "Their marks have been removed from $MARKS_KEY."
    elif [[ $(balancer_field mode) != on ]]; then
        echo "martlet.balance is no longer on."
    elif [[ $activity == @(blocked|paused|idle) ]]; then
        balancer_field explanation
        balancer_problems
    elif [[ $activity != moving ]] || $2; then
        # The balancer updates its problems only between plans, so those of an earlier attempt may be solved.
        drain_problems
    fi
}

# drain IDS: marks these brokers, and returns when they hold no replicas.
drain() {
    local lifetime are_marks_new=true clear_at=$SECONDS logged='' topics left seconds progress obstacle
    lifetime=$(status_lifetime)
    if are_marked "$1"; then are_marks_new=false; fi
    mark_brokers "$1"
    echo "These brokers are marked for removal: $1."
    while sleep $POLL_SECONDS; do
        if read_marks && read_balancer && topics=$(as_node topics --describe); then
            left=$(count_surplus_replicas <<< "$topics")
            if ((left == 0)) && are_marked "$1"; then break; fi
            obstacle=$(drain_obstacle "$1" $are_marks_new)
            seconds=$(balancer_field secondsLeft)
            progress=$(
                echo "Replicas left: $left${seconds:+, about $((seconds / 60 + 1)) min}. $(balancer_field explanation)"
                balancer_problems
            )
        else
            obstacle="The cluster does not respond. $(< /tmp/balancer-error)" progress=$obstacle
        fi
        if [[ $progress != "$logged" ]]; then echo "$progress"; fi
        logged=$progress
        if [[ ! $obstacle ]]; then
            clear_at=$SECONDS
        elif ((SECONDS - clear_at > lifetime)); then
            fail "Cannot drain these brokers: $1. ${obstacle//$'\n'/ }" \
                "To continue, repeat the upgrade. To keep the brokers, upgrade with the previous brokers.replicas," \
                "which removes the chart's marks."
        fi
    done
    echo "These brokers hold no replicas: $1."
}

#!/bin/bash
# Marks brokers for removal, which has the balancer drain them. Lists of IDs are separated by commas.
#
# An operator may set marks too. The chart therefore stores a dynamic config for each of its own, in the
# same request. Nodes ignore these keys, and hide their values.
MARKS_KEY=martlet.balance.remove.brokers
OWNER_PREFIX=helm.marked.broker.
marks='' own_marks=''

# Prints the IDs in all of the given lists, in order and once each.
union() { tr ', ' '\n' <<< "$*" | sed '/^$/d' | sort -nu | paste -sd,; }

# without LIST OTHER: prints the IDs of LIST that are not in OTHER.
without() {
    local id
    for id in ${1//,/ }; do [[ ,$2, == *,$id,* ]] || echo "$id"; done | paste -sd,
}

# Sets `marks`, and `own_marks` to those of the chart.
read_marks() {
    local configs
    configs=$(as_node configs --describe --broker-defaults) || return
    marks=$(union "$(sed -n "s/^ *$MARKS_KEY=\(.*\) sensitive=.*/\1/p" <<< "$configs")")
    own_marks=$(union "$(sed -n "s/^ *$OWNER_PREFIX\([0-9]*\)=.*/\1/p" <<< "$configs")")
    # A release without the balancer hides the list, and ignores it.
    if [[ $marks == null ]]; then marks='' own_marks=''; fi
}

# add_marks IDS: marks these brokers as the chart's. Call read_marks first.
add_marks() {
    [[ $1 ]] || return 0
    local id changes=''
    for id in ${1//,/ }; do changes+=,$OWNER_PREFIX$id=true; done
    marks=$(union "$marks" "$1") own_marks=$(union "$own_marks" "$1")
    as_node configs --alter --broker-defaults --add-config "$MARKS_KEY=[$marks]$changes" > /dev/null
}

# remove_marks IDS: removes these marks of the chart. Call read_marks first.
remove_marks() {
    [[ $1 ]] || return 0
    local change=(--delete-config "$MARKS_KEY")
    marks=$(without "$marks" "$1") own_marks=$(without "$own_marks" "$1")
    if [[ $marks ]]; then change=(--add-config "$MARKS_KEY=[$marks]"); fi
    as_node configs --alter --broker-defaults "${change[@]}" \
        --delete-config "$OWNER_PREFIX${1//,/,$OWNER_PREFIX}" > /dev/null || return
    echo "These brokers are no longer marked for removal: $1."
}

# Removes the marks that an earlier scale-down has left on the brokers below $BROKERS.
unmark_kept_brokers() {
    read_marks || return
    remove_marks "$(tr , '\n' <<< "$own_marks" | awk -v count="$BROKERS" 'NF && $1 < count' | paste -sd,)"
}

# mark_brokers IDS: marks these brokers. Those that an operator has marked stay the operator's.
mark_brokers() { read_marks && add_marks "$(without "$1" "$marks")"; }

# adopt_marks IDS: takes over an operator's marks on these brokers, so that remove_own_marks removes them.
adopt_marks() { read_marks && add_marks "$(without "$1" "$(without "$1" "$marks")")"; }

remove_own_marks() { read_marks && remove_marks "$own_marks"; }

# are_marked IDS: whether all of these brokers were marked at the last read_marks.
are_marked() { [[ ! $(without "$1" "$marks") ]]; }

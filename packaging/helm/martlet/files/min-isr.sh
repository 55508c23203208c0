#!/bin/bash
# The controller stores its first min.insync.replicas as a cluster-wide dynamic config, which overrides
# server.properties. A broker therefore passes a change of its own value on to that config.

# The broker's value at its last start, and the part of the values that it came from.
MIN_ISR_RECORD=/var/lib/martlet/chart-min-isr

# Sets previous_min_isr and previous_source, if they are known. Call it before the volume is formatted.
recall_min_isr() {
    previous_min_isr='' previous_source=''
    if [[ -f $MIN_ISR_RECORD ]]; then
        read -r previous_min_isr previous_source < $MIN_ISR_RECORD || echo "Ignoring the empty $MIN_ISR_RECORD."
    elif [[ -f /var/lib/martlet/data/meta.properties && -f /etc/nodes/min-isr-unrecorded ]]; then
        previous_min_isr=$(< /etc/nodes/min-isr-unrecorded)
    fi
}

update_min_isr() {
    local source configs wanted stored
    source=$(cat /etc/nodes/min-isr-source) || return
    configs=$(as_node configs --describe --all --broker "$MARTLET_NODE_ID") || return
    wanted=$(sed -n 's/.*STATIC_BROKER_CONFIG:min.insync.replicas=\([0-9]*\).*/\1/p' <<< "$configs")
    stored=$(sed -n 's/.*DYNAMIC_DEFAULT_BROKER_CONFIG:min.insync.replicas=\([0-9]*\).*/\1/p' <<< "$configs")
    if [[ $stored && $stored != "$wanted" && $source != provisioning ]]; then
        # A value that differs from the previous one is an operator's. Only a change in `config` replaces it.
        local previous="${previous_min_isr:-$wanted} ${previous_source:-$source}"
        if [[ $stored == "$previous_min_isr" || ($source == config && $previous != "$wanted config") ]]; then
            as_node configs --alter --broker-defaults --add-config "min.insync.replicas=$wanted" || return
            echo "Changed the cluster's min.insync.replicas from $stored to $wanted, as the chart's values specify."
        else
            echo "WARNING: the chart's values give min.insync.replicas=$wanted, but the cluster's dynamic config" \
                "overrides that with $stored. To follow the values, run:" \
                "martlet configs --alter --broker-defaults --add-config min.insync.replicas=$wanted"
        fi
    fi
    echo "$wanted $source" > $MIN_ISR_RECORD.new && mv $MIN_ISR_RECORD.new $MIN_ISR_RECORD
}

follow_min_isr() {
    local self=$POD_NAME.$POD_DOMAIN
    until is_caught_up "$self"; do sleep 1; done
    until BROKER=$self update_min_isr; do
        echo "Cannot update min.insync.replicas. Retrying in 10 seconds."
        sleep 10
    done
}

#!/bin/bash
# The steps of Bitnami's start scripts that need a shell. The entry point sources this file, and
# passes the positional parameters to the node.

mounted=/bitnami/kafka/config
final=/opt/bitnami/kafka/config
if [ -d $mounted ] && [ -w $final ]; then cp -RL $mounted/. $final; fi

# evaluate COMMAND_VARIABLE RESULT_VARIABLE
evaluate() {
    local output
    if [ -z "${!1:-}" ]; then return; fi
    output=$(bash -c "${!1}")
    export "$2=$output"
    unset "$1"
}
evaluate KAFKA_NODE_ID_COMMAND KAFKA_CFG_NODE_ID
evaluate KAFKA_BROKER_ID_COMMAND KAFKA_CFG_NODE_ID
evaluate KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND KAFKA_CFG_CONTROLLER_QUORUM_VOTERS
evaluate KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS_COMMAND KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS
evaluate KAFKA_INITIAL_CONTROLLERS_COMMAND KAFKA_INITIAL_CONTROLLERS

for jaas in $final/kafka_jaas.conf $mounted/kafka_jaas.conf; do
    if [ -f "$jaas" ]; then
        export KAFKA_OPTS="${KAFKA_OPTS:-} -Djava.security.auth.login.config=$jaas"
    fi
done

if [ -n "${KAFKA_EXTRA_FLAGS:-}" ]; then
    read -r -a flags <<< "$KAFKA_EXTRA_FLAGS"
    set -- "${flags[@]}" "$@"
    unset KAFKA_EXTRA_FLAGS
fi

scripts=(/docker-entrypoint-initdb.d/*.sh)
marker=/bitnami/kafka/.user_scripts_initialized
if [ -f "${scripts[0]}" ] && [ ! -f $marker ]; then
    had_config=$(if [ -f $final/server.properties ]; then echo yes; fi)
    for script in "${scripts[@]}"; do
        # shellcheck source=/dev/null
        if [ -x "$script" ]; then "$script"; else . "$script"; fi
    done
    if [ -z "$had_config" ] && [ -f $final/server.properties ]; then
        echo "A script in /docker-entrypoint-initdb.d wrote to $final/server.properties, which this" \
            "image does not generate. Set the keys with KAFKA_CFG_* variables instead." >&2
        exit 1
    fi
    touch $marker
fi

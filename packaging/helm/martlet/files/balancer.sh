#!/bin/bash
# Reads the balancer's status.
JSON_STRING='"(([^"\]|\\.)*)"'

# Sets `balancer` to the balancer's status. The command's exit code is 1 if that has problems, too.
read_balancer() {
    balancer=$(as_node rebalance status --json 2> /tmp/balancer-error) || [[ $balancer == '{'* ]]
}

# Prints a string or number of the status, or nothing.
balancer_field() {
    if [[ $balancer =~ \"$1\":($JSON_STRING|([0-9]+)) ]]; then echo "${BASH_REMATCH[2]}${BASH_REMATCH[4]}"; fi
}

# Prints the status's problems, one on each line.
balancer_problems() {
    local rest=$balancer pattern="\"text\":$JSON_STRING(,\"topic\":$JSON_STRING)?(.*)"
    while [[ $rest =~ $pattern ]]; do
        echo "${BASH_REMATCH[1]}${BASH_REMATCH[4]:+ An example is the topic ${BASH_REMATCH[4]}.}"
        rest=${BASH_REMATCH[6]}
    done
}

# The tool of an image without the balancer fails, which counts as off.
is_balancer_on() { read_balancer && [[ $(balancer_field mode) == on ]]; }

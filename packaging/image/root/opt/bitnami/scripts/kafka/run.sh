#!/bin/bash
# The default command of bitnami/kafka.
exec martlet-entrypoint server "$@"

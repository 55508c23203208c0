#!/bin/bash
# The entry point of bitnami/kafka. run.sh does the set-up here.
exec "$@"

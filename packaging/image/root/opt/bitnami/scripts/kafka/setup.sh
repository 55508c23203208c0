#!/bin/bash
# The set-up step of bitnami/kafka. It only checks the variables, because run.sh applies them.
set -eu
scratch=$(mktemp -d)
martlet server --container --config /etc/martlet/server.properties --configure-only "$scratch/config"
rm -r "$scratch"

# Martlet: `make start` runs a node, `make test` tests it, and `make help` lists the other targets.
# Every target installs what it lacks on Debian 12 (with sudo when not root) and does nothing when it is there.

SHELL := /bin/bash
export PATH := $(PATH):/opt/swift/usr/bin:/opt/swift/bin
MAKEFLAGS += --no-print-directory
.DEFAULT_GOAL := build

PREFIX ?= /usr/local
BINARY := .build/release/martlet
VENV := .build/venv
# Prints how long a stage took. Stages that run side by side share the cores.
timed = TIMEFORMAT='Stage $(@:stage-%=%): %0R s, with %0U + %0S s of CPU'; time

include $(addprefix scripts/make/,build.mk tests.mk release.mk packages.mk)

## start: a node on localhost:9092 with its data under ./data; the first time, before the rest is built
start: libraries
	@exec scripts/start $(BINARY) env $(RELEASE_BUILD)

## build: the complete binary at .build/release/martlet
build: libraries
	@scripts/build martlet Martlet env $(RELEASE_BUILD)

## cluster: three nodes on localhost:9092, :9192 and :9292 until Ctrl-C (docs/operations/running-a-cluster.md)
cluster: build
	exec scripts/cluster

## test: a first test: real clients against a node and a cluster, and the unit tests of the core
test:
	@scripts/install-clients --plan $(LIBRARIES) liblmdb-dev
	@$(MAKE) system-packages
	@$(MAKE) -j build-core clients
	@$(MAKE) first-test

## test-all: all unit tests, and all client tests that need no other server
test-all:
	@scripts/install-clients --plan $(LIBRARIES) liblmdb-dev
	$(MAKE) system-packages
	$(MAKE) -j $(if $(VERIFYING),--assume-old=build-products) build-products clients
	scripts/repeat-failures .build/stages.log $(MAKE) -j $(STAGES_OF_TEST)
	@test -n "$(VERIFYING)" || echo "Not run, because they need another server or a browser:" \
	    "$(SUITES:%=make test-%;) make verify runs them all."

## verify: everything that must hold before a change lands; CI runs it with QUICK=1
verify: export STRICT = 1
verify: system-packages
	$(MAKE) -j build-products lint servers
	$(MAKE) test-all VERIFYING=1
	@echo "Not run: make release-check and make bench."
	@test -n "$$KAFKA_HOME" || echo "Skipped: the mixed cluster with Apache Kafka (set KAFKA_HOME)."

## install: the binary and its kafka-* links under PREFIX
install: build
	scripts/install-links $(BINARY) "$(DESTDIR)$(PREFIX)"

## clean: remove all that was built; ./data stays
clean:
	rm -rf .build

## help: this list
help:
	@for file in $(MAKEFILE_LIST); do echo; sed -n 's/^## /  make /p' $$file; done

.PHONY: start build cluster test test-all verify install clean help

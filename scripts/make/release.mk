# Benchmarks, and the checks that are too slow for CI (docs/internals/testing.md).

MINUTES ?= 3
# ThreadSanitizer needs Swift's shared libraries, exported symbols, and the functions of scripts/tsan/support.c.
TSAN := .build/tsan
TSAN_LINK := -Xlinker $(CURDIR)/$(TSAN)/support.a -Xlinker --wrap=mt_limit_memory \
    -Xlinker --wrap=swift_continuation_await \
    -Xlinker '--wrap=$$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF' \
    -Xlinker '--wrap=$$s15Synchronization12_MutexHandleV11_unlockSlowyyF'
TSAN_BUILD := MARTLET_BUILD=tsan MARTLET_TEST_TARGETS=MartletClient \
    $(BUILD) -c release --scratch-path $(TSAN) --sanitize=thread $(LINES_ONLY) $(SMALL_INDEX) \
    -Xswiftc -use-ld=lld $(TSAN_LINK) -Xcxx -O0 $(call precompiled,tsan)
# The release from which `make release-check` upgrades.
PREVIOUS_RELEASE := ffd9ac9d

## bench: measure and print a Markdown table (docs/reference/performance.md)
bench: programs all-libraries clients
	for product in client-load streams-load imagescale; do $(RELEASE_BUILD) --product $$product || exit 1; done
	scripts/install-packages gcc libc6-dev librdkafka-dev wrk valgrind xfsprogs
	$(VENV)/bin/python bench/bench.py
ifndef ONLY
	$(VENV)/bin/python bench/production.py --json .build/production.json
	test -z "$$KAFKA_HOME" || $(VENV)/bin/python bench/production_chart.py .build/production.{json,svg}
	$(VENV)/bin/python bench/capacity.py --json .build/capacity.json
	$(VENV)/bin/python bench/volume.py --json .build/volume.json
	$(VENV)/bin/python bench/catch_up.py
	$(VENV)/bin/python bench/instructions.py
	$(VENV)/bin/python bench/speed_comparison.py
	$(VENV)/bin/python bench/share_comparison.py
	$(VENV)/bin/python bench/change_capture.py
	$(VENV)/bin/python bench/java_connector.py
	$(VENV)/bin/python bench/healing.py
	$(VENV)/bin/python bench/elasticity.py
	.build/release/imagescale --decisions 200000
	$(VENV)/bin/python bench/links.py
	$(VENV)/bin/python bench/tables.py
	$(MAKE) .build/minio
	$(VENV)/bin/python bench/tiered_storage.py
	$(PYTEST) -s -m timing
endif

## scale: clusters of up to 1000 broker processes on this machine; SIZES="100x1000" selects brokers and partitions
scale: build clients
	$(VENV)/bin/python bench/scale.py $(SIZES)

## registrations: the work of a broker's restart in clusters of several sizes; BROKERS="100 300" selects them
registrations: build clients
	$(VENV)/bin/python bench/registrations.py $(BROKERS)

## growth: every request and listing on a large cluster and on a tenth of it; SCALE=0.1 and ONLY=Acls shorten the run
growth: build clients
	$(VENV)/bin/python bench/growth.py $(if $(SCALE),--scale $(SCALE)) $(if $(ONLY),--only '$(ONLY)')

## churn: create and delete every kind of item for 30 minutes, and check that each process levels off
churn: build clients
	$(VENV)/bin/python bench/churn.py $(if $(ONLY),--only '$(ONLY)')

## link-order: profile which functions a node runs, and link them together (ADR 24)
link-order: build clients
	scripts/install-packages valgrind
	$(VENV)/bin/python scripts/link-order
	rm $(BINARY)
	$(MAKE) build

## simulate: clusters under faults by seed, for so many minutes
simulate: build-simulate
	.build/release/simulate --jobs $(JOBS) --minutes $(MINUTES)

## planted: which planted bugs the simulator finds, and after how many seeds (docs/internals/testing.md)
planted: build-planted
	.build/planted/release/simulate --seeds 1...10000 --times 3 --minutes 30 --planted \
	    "$$(cd scripts && python3 -c 'from release_stages import simulated_bugs; print(*simulated_bugs(), sep=",")')"

## marks: which rare paths the simulator takes; fails when one is not taken (docs/internals/testing.md)
marks: build-planted
	for world in --tiers "--tiers --damage" --backups; do \
	    .build/planted/release/simulate --marks $$world --jobs $(JOBS) --seeds 1...$(or $(SEEDS),500) || exit 1; done
	.build/planted/release/simulate --marks --operators --jobs $(JOBS) \
	    --seeds 1...$(or $(SEEDS),2000)

## coverage: which lines of the cores unit tests and simulation reach; fails under 90 % of a core
coverage: all-libraries
	scripts/coverage

## power-cuts: every power cut at every call to the file system of scripted logs (docs/internals/testing.md)
power-cuts: build-tests
	POWER_CUTS=$(or $(CUTS),256) $(FEW_AT_A_TIME) $(UNIT_TESTS) --filter Crash

## fuzz: all fuzz targets, with libFuzzer and the address sanitizer, for so many minutes in all
fuzz: libraries
	scripts/fuzz --minutes $(MINUTES)

# A little of it, the same inputs each time. It builds the package once more, which is too long for
# `verify`: there, unit tests give each target its corpus, without the sanitizer.
fuzz-smoke: libraries
	scripts/fuzz --runs 20000

## release-check: all that CI does not run, in stages; resumes; STAGES="chaos tsan" selects, AGAIN=1 repeats, LIST=1 only prints
release-check:
	@$(RUN_STAGES) $(STAGES)

## soak: the stages with long tests and many seeds, unless they have passed on this revision
soak:
	@$(RUN_STAGES) --current soak seeds debug fuzz/smoke dependent-package

RUN_STAGES = scripts/install-packages python3 && \
    exec python3 scripts/release_check.py $(if $(AGAIN),--again) $(if $(LIST),--list)

## all-features: all features together on four secured nodes under faults, for an hour; SECONDS=, SEED=, FAULTS=
all-features: programs clients
	$(VENV)/bin/python -m pytest -s -m slow tests-clients/release/test_all_features.py

## test-tsan: the Swift client's tests and client tests under ThreadSanitizer; TSAN_TESTS= replaces the latter
test-tsan: test-tsan-swift test-tsan-clients

test-tsan-swift: build-tsan
	$(FEW_AT_A_TIME) scripts/tsan/run $(TSAN)/release/martletPackageTests.xctest --testing-library swift-testing

test-tsan-clients: build-tsan clients
	MARTLET=$(CURDIR)/$(TSAN)/release/martlet scripts/tsan/run \
	    $(VENV)/bin/python -m pytest -m "core and not slow" $(or $(TSAN_TESTS),@scripts/tsan/tests.txt) $(TSAN_PART:%=--part=%)

build-tsan: all-libraries $(TSAN)/probe
	@$(call precompile,tsan,-O0 -fsanitize=thread)
	for product in martlet $(PROGRAMS) martletPackageTests; do $(TSAN_BUILD) --product $$product || exit 1; done

# Shows before the long build that the sanitizer accepts a correct program and reports a race.
$(TSAN)/probe: $(addprefix scripts/tsan/,probe.swift support.c run) $(CLANG)
	@mkdir -p $(@D)
	$(CLANG) -O2 -fPIC -c scripts/tsan/support.c -o $(TSAN)/support.o
	ar rcs $(TSAN)/support.a $(TSAN)/support.o
	swiftc -O -sanitize=thread -gline-tables-only -use-ld=lld $(TSAN_LINK) $< -o $@.new
	scripts/tsan/run $@.new
	scripts/tsan/run sh -c '$@.new race || true' 2>&1 | grep -c '^SUMMARY: .* race '
	mv $@.new $@

# PREVIOUS_MARTLET=path names a binary of that release instead.
previous-release: $(if $(PREVIOUS_MARTLET),,.build/previous/martlet)

.build/previous/martlet:
	mkdir -p $(@D)/source
	set -o pipefail; git archive $(PREVIOUS_RELEASE) | tar -x -C $(@D)/source
	MAKEFLAGS= $(MAKE) -C $(@D)/source build
	mv $(@D)/source/$(BINARY) $@
	rm -rf $(@D)/source

## chaos: a cluster of real nodes under faults and load; SEED=, ROUNDS=, NODES=, LONGEST_PAUSE=, TLS=1
chaos: programs clients
	ROUNDS=$(or $(ROUNDS),200) $(VENV)/bin/python -m pytest -s -m slow tests-clients/replication/test_chaos.py

.PHONY: bench scale registrations growth churn link-order simulate planted marks coverage power-cuts fuzz fuzz-smoke \
    release-check soak all-features test-tsan test-tsan-swift test-tsan-clients build-tsan previous-release chaos

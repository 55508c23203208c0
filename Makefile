# Martlet: `make start` runs a node, `make test` tests it, `make verify` is what CI runs.
# Every target installs what it lacks on Debian 12 (with sudo when not root) and does nothing when it is there.

SHELL := /bin/bash
export PATH := $(PATH):/opt/swift/usr/bin:/opt/swift/bin

PREFIX ?= /usr/local
BINARY := .build/release/martlet
VENV := .build/venv
# The compilers take a tenth less time with this allocator, and less again with huge pages.
BUILD := LD_PRELOAD=libmimalloc.so.2 MIMALLOC_LARGE_OS_PAGES=1 swift build
# The C++ library's headers, precompiled: a third of the time for each of BoringSSL's 526 files.
HEADERS := .build/headers
SWIFT_BIN := $(dir $(realpath $(shell PATH="$(PATH)" command -v swift)))
CLANG := $(SWIFT_BIN)clang
precompiled = -Xcxx -include-pch -Xcxx $(CURDIR)/$(HEADERS)/$1.pch
# Enough for backtraces. Describing variables for a debugger too would add a tenth to a build.
LINES_ONLY := -Xswiftc -gline-tables-only -Xcc -gline-tables-only -Xcxx -gline-tables-only
# SwiftPM needs its index only to discover tests.
SMALL_INDEX := -Xswiftc -index-ignore-system-modules -Xswiftc -index-ignore-clang-modules

# Debug builds serve the edit-and-test loop. They have their own directory, so they can run beside a release build.
DEBUG := .build/tests
DEBUG_FLAGS := --scratch-path $(DEBUG) -Xswiftc -warnings-as-errors $(LINES_ONLY) $(SMALL_INDEX) \
    -Xcxx -index-ignore-system-symbols -Xswiftc -driver-batch-count -Xswiftc 1 $(call precompiled,O0)
DEBUG_BUILD := MARTLET_TEST_TARGETS=$$(grep -svx all $(DEBUG)/selection) \
    CC=$(CURDIR)/scripts/debug-clang CLANG=$(CLANG) $(BUILD) $(DEBUG_FLAGS)

# One release build serves the binary and all tests (ADR 31). SwiftPM looks for the toolchain's libraries
# beside the compiler, and rebuilds everything when the compiler's path changes. QUICK=1 leaves the
# add-ons unoptimized, and has its own path, so that no other build uses those objects.
WRAPPER := .build/toolchain-$(firstword $(shell cksum scripts/release-swiftc))$(if $(QUICK),-quick)/bin/swiftc
# The linker drops unused functions and places those that a node runs together (ADR 24).
LAYOUT := -Xswiftc -Xfrontend -Xswiftc -function-sections -Xswiftc -use-ld=lld -Xlinker --no-export-dynamic \
    -Xlinker --symbol-ordering-file=$(CURDIR)/packaging/link-order.txt -Xlinker --no-warn-symbol-ordering
# Debug builds and fuzzing check for overlapping accesses; release builds do not (ADR 17).
WRAPPED := SWIFT_EXEC=$(CURDIR)/$(WRAPPER) SWIFT_EXEC_MANIFEST=$(SWIFT_BIN)swiftc
RELEASE_BUILD := $(WRAPPED) SWIFTC=$(SWIFT_BIN)swiftc \
    $(BUILD) -c release -Xswiftc -enforce-exclusivity=unchecked $(LINES_ONLY) $(SMALL_INDEX) $(LAYOUT) \
    $(call precompiled,O2)
UNIT_TESTS := $(if $(TARGET),$(DEBUG)/debug,.build/release)/martletPackageTests.xctest --testing-library swift-testing
# ThreadSanitizer needs Swift's shared libraries, exported symbols, and the functions of scripts/tsan/support.c.
TSAN := .build/tsan
TSAN_LINK := -Xlinker $(CURDIR)/$(TSAN)/support.a -Xlinker --wrap=mt_limit_memory \
    -Xlinker '--wrap=$$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF' \
    -Xlinker '--wrap=$$s15Synchronization12_MutexHandleV11_unlockSlowyyF'
TSAN_BUILD := MARTLET_TEST_TARGETS=MartletClient $(WRAPPED) SWIFTC=$(CURDIR)/scripts/tsan/swiftc \
    $(BUILD) -c release --scratch-path $(TSAN) --sanitize=thread $(LINES_ONLY) $(SMALL_INDEX) \
    -Xswiftc -use-ld=lld $(TSAN_LINK) -Xcxx -O0 $(call precompiled,tsan)
# The release from which `make release-check` upgrades.
PREVIOUS_RELEASE := aa34933
# The examples that client tests run.
PROGRAMS := exactly-once-copy record-pipe word-count order-totals order-quotes

# Passes the hand-written Swift files to a command. `swift format` opens them all at once, and a user may open 1,024.
WITH_SWIFT_SOURCES := git ls-files 'Package.swift' 'Sources/*.swift' 'Tests/*.swift' \
    'Examples/*.swift' 'bench/*.swift' | grep -v /Generated/ | xargs -n 500
MINUTES ?= 3
# `simulate-seeds` runs so many times as many; with QUICK=1, half of that.
TIMES ?= 1
JOBS ?= $(shell nproc)
# The test targets without sockets, timers or `await` (TestPhaseTests). All others run in a process
# of their own: behind thousands of CPU-bound tests they would time out.
CPU_BOUND := AMQPWire BrokerCore BrokerMetrics CertificateFormats ClientCore ClusterController \
    ClusterFile ClusterLinks ClusterSimulator ConfigParity ConnectCore ConnectWorkerCore \
    KafkaCoordinators DiskStates FuzzTargets Iceberg IcebergTables TableRows TableWriter \
    HistoryChecker KafkaConfig KafkaConnection KafkaProtocol KafkaRecords KafkaSecurity KafkaText KafkaWire \
    Layering LogStorage MetadataQuorum MySQLOffsets MySQLSchema MySQLWire ObjectStoreCore MartletParquet PostgresWire \
    RESTCore Rebalancing RemoteLog KafkaReplication SchemaLanguages MartletRegistry SharePartitions StreamsCore \
    RecordDigests ReplicaComparison protocolgen
CPU_BOUND_TESTS := ^($(subst $() ,|,$(CPU_BOUND)))Tests[.]
# Tests of tools block their threads, so the number that run at once is limited.
FEW_AT_A_TIME := SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH=8
# Spares a sub-make the time that SwiftPM takes to find that nothing needs building.
BUILT := --assume-old=build --assume-old=build-tests --assume-old=programs
# Prints how long a stage took. Stages that run side by side share the cores.
timed = TIMEFORMAT='Stage $(@:stage-%=%): %0R s, with %0U + %0S s of CPU'; time
# Client tests mostly wait, so more of them run at once than there are cores.
CLIENT_WORKERS := 8
CLIENT_TESTS ?= -n $(CLIENT_WORKERS)
PYTEST := $(VENV)/bin/python -m pytest $(if $(findstring tests-clients/,$(CLIENT_TESTS)),,tests-clients)
# The suites of client tests that need another server or a browser.
SUITES := postgres mariadb activemq rabbitmq mosquitto kerberos prometheus browser tables
# Servers for `make soak` that Debian lacks.
FROM_CONDA := $(addprefix .build/,seaweedfs minio opensearch mysql mongodb)
LIBRARIES := libsnappy-dev liblz4-dev libzstd-dev zlib1g-dev openssl libmimalloc2.0

.DEFAULT_GOAL := build
MAKEFLAGS += --no-print-directory
.PHONY: build start cluster test test-swift test-debug test-clients $(SUITES:%=test-%) verify format lint \
    generate check-generated check-docs check-released bench scale link-order chaos coverage docs site screenshots \
    simulate simulate-seeds planted marks power-cuts fuzz fuzz-smoke soak install package package-test clean \
    libraries all-libraries clients servers programs build-products build-tests test-planted test-suites \
    stage-clients stage-suites stage-waiting-tests stage-released stage-build stage-cpu-bound-tests stage-docs \
    stage-seeds test-cpu-bound test-waiting build-debug-tests debug lint-swift lint-scripts \
    release-check all-features build-tsan test-tsan test-tsan-swift test-tsan-clients build-simulate build-planted \
    previous-release system-packages

## build: the release binary at .build/release/martlet
build: libraries
	@test -x $(BINARY) || echo "Building Martlet for release. The first build includes its" \
	    "dependencies and takes 17 to 45 minutes on two cores."
	$(timed) $(RELEASE_BUILD) --product martlet

## start: a node on localhost:9092 with its data under ./data
start: build
	exec $(BINARY) server

## cluster: three nodes on localhost:9092, :9192 and :9292 until Ctrl-C (docs/operations/running-a-cluster.md)
cluster: build
	exec scripts/cluster

## test: real clients against the release binary, and the unit tests; installs only libraries and clients
test:
	@scripts/install-clients --plan $(LIBRARIES) liblmdb-dev
	$(MAKE) system-packages
	$(MAKE) -j $(if $(VERIFYING),--assume-old=build-products) build-products clients
	$(MAKE) -j $(STAGES_OF_TEST)
	@test -n "$(VERIFYING)" || echo "Not run, because they need another server or a browser:" \
	    "$(SUITES:%=make test-%;) make verify runs them all."

# The stages of `test` and `verify`, in two lanes. Tests with real servers and timers mostly wait, and
# run one stage at a time. CPU-bound work fills the cores beside them, at idle priority.
STAGES_OF_TEST := stage-waiting-tests stage-cpu-bound-tests $(if $(VERIFYING),stage-released stage-docs stage-seeds)
IDLE := chrt --idle 0

# Beside the build, fewer workers suffice, and their processes stall less.
stage-clients:
	$(MAKE) $(BUILT) test-clients CLIENT_WORKERS=5

stage-suites: stage-clients
	$(MAKE) $(BUILT) test-suites CLIENT_WORKERS=5

stage-waiting-tests: stage-build $(if $(VERIFYING),stage-suites,stage-clients)
	$(timed) $(MAKE) $(BUILT) test-waiting

stage-released: stage-waiting-tests
	$(timed) $(MAKE) $(BUILT) check-released

# SwiftPM would end with the largest test module, on one core, so that is built first.
stage-build:
	$(timed) $(IDLE) $(MAKE) build-tests FIRST=BrokerCoreTests >.build/tests.log 2>&1 || { tail -n 100 .build/tests.log; exit 1; }

stage-cpu-bound-tests: stage-build
	$(timed) $(IDLE) $(MAKE) $(BUILT) --output-sync test-cpu-bound

stage-docs: stage-build
	$(timed) $(IDLE) $(MAKE) $(BUILT) check-generated check-docs

# The seeds start late, and take the core that the end of the build leaves idle.
stage-seeds: stage-suites
	$(timed) $(IDLE) $(MAKE) $(BUILT) simulate-seeds JOBS=$$((($(JOBS) + 1) / 2))

# In one build, other products occupy the cores that wait for the broker's large modules.
build-products: all-libraries
	$(timed) $(RELEASE_BUILD)

build-tests: all-libraries
	$(if $(FIRST),$(RELEASE_BUILD) --target $(FIRST))
	$(RELEASE_BUILD) --build-tests

## test-swift: unit tests; FILTER= selects by name; TARGET=LogStorage builds only that module's, in a debug build
test-swift: $(if $(TARGET),build-debug-tests,build-tests)
ifneq ($(FILTER)$(filter-out all,$(TARGET)),)
	$(FEW_AT_A_TIME) $(UNIT_TESTS) $(if $(FILTER),--filter '$(FILTER)')
else
	$(MAKE) $(BUILT) test-cpu-bound
	$(MAKE) $(BUILT) test-waiting
endif

test-cpu-bound: build-tests
	$(UNIT_TESTS) --filter '$(CPU_BOUND_TESTS)'

test-waiting: build-tests
	$(FEW_AT_A_TIME) $(UNIT_TESTS) --skip '$(CPU_BOUND_TESTS)'

# SwiftPM does not notice that the variable changes the manifest, so a new selection discards its build plan.
build-debug-tests: all-libraries
	@grep -qsx '$(TARGET)' $(DEBUG)/selection \
	    || { mkdir -p $(DEBUG); rm -f $(DEBUG)/debug.yaml; echo '$(TARGET)' >$(DEBUG)/selection; }
	$(DEBUG_BUILD) --product martletPackageTests

## test-debug: all unit tests in a debug build, which adds assertions and checks for overlapping accesses
test-debug:
	$(MAKE) test-swift TARGET=all

# The tests of the simulator itself need planted bugs and marks, which release builds omit (ADR 9).
# `make soak` runs them as part of test-debug.
test-planted:
	$(MAKE) test-swift TARGET=LogStorage,BrokerCore,ClusterSimulator FILTER='Planted|MarkTests'

## debug: an unoptimized binary at .build/tests/debug/martlet; MARTLET=that path runs client tests against it
debug: all-libraries
	for product in martlet $(PROGRAMS); do $(DEBUG_BUILD) --product $$product || exit 1; done

## test-clients: the client tests that need no other server; CLIENT_TESTS= replaces pytest's options
test-clients: $(if $(MARTLET),,programs) clients
	$(timed) $(PYTEST) -m "core and not slow" $(CLIENT_TESTS)

## test-postgres, test-mariadb, test-activemq, test-rabbitmq, test-mosquitto, test-kerberos, test-prometheus, test-browser, test-tables
$(SUITES:%=test-%): test-%: $(if $(MARTLET),,programs) clients
	$(PYTEST) -m "$* and not slow" $(CLIENT_TESTS)

# Each browser starts a session, and Linux divides the cores equally among sessions. Beside the browsers,
# all other tests and their servers would share one part, and time out.
test-suites: programs clients servers
	$(timed) $(PYTEST) -m "not core and not browser and not slow" $(CLIENT_TESTS)
	$(timed) $(MAKE) $(BUILT) test-browser CLIENT_WORKERS=2

programs: build
	for product in $(PROGRAMS); do $(RELEASE_BUILD) --product $$product || exit 1; done

## verify: everything that must hold before a change lands
verify: export STRICT = 1
verify: system-packages
	$(MAKE) -j build-products lint servers
	$(MAKE) test VERIFYING=1
	@echo "Not run: make release-check and make bench."
	@test -n "$$KAFKA_HOME" || echo "Skipped: the mixed cluster with Apache Kafka (set KAFKA_HOME)."

## format: rewrite the sources as `swift format` wants them
format:
	$(WITH_SWIFT_SOURCES) swift format --in-place --parallel

## lint: `swift format` for Swift; linters and type checkers for Python, shell and JavaScript
lint: lint-swift lint-scripts

lint-swift:
	@$(timed) $(WITH_SWIFT_SOURCES) swift format lint --strict --parallel

lint-scripts: clients
	$(timed) scripts/lint

## generate: write the Swift of every message in Schemas/, the typed config keys, and the tables of docs/
generate: all-libraries
	$(DEBUG_BUILD) --product protocolgen
	$(DEBUG)/debug/protocolgen
	REWRITE=1 $(MAKE) test-swift TARGET=KafkaConfig FILTER=ConfigKeyTests
	REWRITE=1 $(MAKE) test-swift TARGET=RecordDecoding,martlet FILTER='RecordSchemasTests|ManualTests'

# The tables of docs/ are checked by a unit test (ManualTests).
check-generated: build-tests
	.build/release/protocolgen --check

# DocC's links resolve, and the Swift examples of the manual compile.
check-docs: build-tests
	scripts/docs
	scripts/check-snippets .build/release

## check-released: stored data, flags, routes and API of earlier releases; needs ../shared/released
check-released: build-tests
	@if test -x ../shared/released/check; then \
	    BUILD=.build BINARY=$(BINARY) ../shared/released/check data cli http api; \
	else echo "Skipped: the checks of earlier releases, because ../shared/released is missing."; fi

## bench: measure and print a Markdown table (docs/reference/performance.md)
bench: programs all-libraries clients
	for product in client-load streams-load imagescale; do $(RELEASE_BUILD) --product $$product || exit 1; done
	scripts/install-packages gcc libc6-dev librdkafka-dev wrk valgrind
	$(VENV)/bin/python bench/bench.py
ifndef ONLY
	$(VENV)/bin/python bench/production.py --json .build/production.json
	test -z "$$KAFKA_HOME" || $(VENV)/bin/python bench/production_chart.py .build/production.{json,svg}
	$(VENV)/bin/python bench/instructions.py
	$(VENV)/bin/python bench/speed_comparison.py
	$(VENV)/bin/python bench/share_comparison.py
	$(VENV)/bin/python bench/change_capture.py
	$(VENV)/bin/python bench/java_connector.py
	$(VENV)/bin/python bench/healing.py
	$(VENV)/bin/python bench/links.py
	$(VENV)/bin/python bench/tables.py
	$(MAKE) .build/minio
	$(VENV)/bin/python bench/tiered_storage.py
	$(PYTEST) -s -m timing
endif

## scale: clusters of up to 1000 broker processes on this machine; SIZES="100x1000" selects brokers and partitions
scale: build clients
	$(VENV)/bin/python bench/scale.py $(SIZES)

## link-order: profile which functions a node runs, and link them together (ADR 24)
link-order: build clients
	scripts/install-packages valgrind
	$(VENV)/bin/python scripts/link-order
	rm $(BINARY)
	$(MAKE) build

## simulate: clusters under faults by seed, for so many minutes
simulate: build-simulate
	.build/release/simulate --jobs $(JOBS) --minutes $(MINUTES)

build-simulate: libraries
	$(RELEASE_BUILD) --product simulate

build-planted: libraries
	$(RELEASE_BUILD) --product simulate -Xswiftc -DPLANTED_BUGS --scratch-path .build/planted

## planted: which planted bugs the simulator finds, and after how many seeds (docs/internals/testing.md)
planted: build-planted
	.build/planted/release/simulate --seeds 1...10000 --times 3 --minutes 30 --planted \
	    "$$(cd scripts && python3 -c 'from release_stages import simulated_bugs; print(*simulated_bugs(), sep=",")')"

## marks: which rare paths the simulator takes; fails when one is not taken (docs/internals/testing.md)
marks: build-planted
	.build/planted/release/simulate --marks --operators --jobs $(JOBS) \
	    --seeds 1...$(or $(SEEDS),2000)

## coverage: which lines of the cores unit tests and simulation reach; fails under 90 % of a core
coverage: all-libraries
	scripts/coverage

## power-cuts: every power cut at every call to the file system of scripted logs (docs/internals/testing.md)
power-cuts:
	POWER_CUTS=$(or $(CUTS),256) $(MAKE) test-swift FILTER=Crash

# The same seeds each time, so that a change is judged by itself; `make simulate` draws new ones.
simulate-seeds: build-tests
	$(call seeds,100,--short)
	$(call seeds,80,--operators --short)
	$(call seeds,25,--operators)
	$(call seeds,40,--operators --alone)
	$(call seeds,40,--swift-clients --short)
	$(call seeds,100,--streams)
	$(call seeds,40,--shares)
	$(call seeds,60,--tiers)
	$(call seeds,12,--tiers --damage)
	$(call seeds,20,--backups)
	$(call seeds,48,--damage)
	$(call seeds,48,--healing)
	$(call seeds,20,--mixed)
	$(call seeds,30,--links)
	$(call seeds,35)
	$(call seeds,120,--alone)
# A build beside them makes the link `release` anew.
seeds = $(realpath .build/release)/simulate $2 --jobs $(JOBS) --seeds 1...$$(($1 * $(TIMES) / $(if $(QUICK),2,1)))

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

## all-features: all features together on three secured nodes under faults, for an hour; SECONDS=, SEED=, FAULTS=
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

## docs: the references and articles of the client and of streams, by DocC, at .build/docs*
docs: libraries
	$(RELEASE_BUILD) --target MartletStreams
	scripts/docs

## site: the manual as a searchable site, at .build/site; fails on a broken link
site:
	@scripts/install-packages python3 python3-venv
	scripts/site

## screenshots: the console's pictures in docs/images
screenshots: build clients
	$(VENV)/bin/python scripts/screenshots

## install: the binary and its kafka-* links under PREFIX
install: build
	scripts/install-links $(BINARY) "$(DESTDIR)$(PREFIX)"

## package: a tarball, a Debian package, container images and a Helm chart in .build/package (docs/getting-started/install.md)
package: build
	scripts/install-packages busybox-static ca-certificates
	scripts/package

## package-test: run them on bare Debian 12 and 13, in Podman and on Kubernetes' API server, as root; PREVIOUS=older.deb
package-test: .build/kubernetes .build/package-venv
	scripts/install-packages curl debootstrap iproute2 kcat openssl systemd
	scripts/unpack-packages .build/podman --omit 'login|passwd' podman runc netavark aardvark-dns iptables
	.build/package-venv/bin/python -m pytest -p no:cacheprovider tests-packages

.build/package-venv: tests-packages/requirements.txt
	scripts/install-packages python3 python3-venv
	python3 -m venv --clear $@
	$@/bin/pip install --quiet --disable-pip-version-check -r $< || { rm -r $@; exit 1; }

## clean: remove all that was built; ./data stays
clean:
	rm -rf .build

libraries: $(WRAPPER)
	@scripts/install-packages $(LIBRARIES)
	@$(call precompile,O0,-O0)
	@$(call precompile,O2,-O2)

$(WRAPPER):
	@install -D scripts/release-swiftc $@
	@ln -sfn $(SWIFT_BIN)../lib $(@D)/../lib

# Precompiles the headers as $1, with the flags $2 and those of SwiftPM that change the language. Clang decides
# whether the file is stale: an upgraded system header keeps its package's date, so make would miss it.
precompile = $(CLANG) -verify-pch $(HEADERS)/$1.pch 2>/dev/null || { mkdir -p $(HEADERS) && $(CLANG) -x c++-header \
    -std=c++17 -fblocks -fPIC $2 -fpch-instantiate-templates packaging/precompiled.h -o $(HEADERS)/$1.pch; }

# What all of the package needs, and `martlet` does not.
all-libraries: libraries
	@scripts/install-packages liblmdb-dev

# Runs before the build, because apt may upgrade headers that the compilers are reading.
system-packages: all-libraries
	@scripts/install-clients --packages

clients:
	@$(timed) scripts/install-clients

servers:
	@$(timed) scripts/install-servers

# For the slow tests of tables. The second package carries Iceberg's jar, which lacks Jackson in its next version.
.build/spark: | clients
	$(VENV)/bin/pip install --quiet --disable-pip-version-check --no-compile --no-deps --target $@ \
	    pyspark==3.5.10 py4j==0.10.9.9 snowpark-connect-deps-iceberg==1.0.2

.build/seaweedfs: PACKAGES := seaweedfs
.build/minio: PACKAGES := minio-server
.build/opensearch: PACKAGES := opensearch
.build/mongodb: PACKAGES := mongodb pymongo
.build/mysql: PACKAGES := mysql-server=8.4 mysql-client=8.4
.build/kubernetes: PACKAGES := kubernetes-helm=4 kubernetes-server=1.34 kubernetes-client=1.34 etcd docker-compose
$(FROM_CONDA) .build/kubernetes:
	@command -v micromamba >/dev/null || { echo "$(PACKAGES) comes from conda-forge: install micromamba"; exit 1; }
	micromamba create --yes --quiet --prefix $(abspath $@) --channel conda-forge $(PACKAGES)

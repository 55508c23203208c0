# Martlet: `make start` runs a node, `make test` tests it, `make verify` is what CI runs.
# Every target installs what it lacks on Debian 12 (with sudo when not root) and does nothing when it is there.

SHELL := /bin/bash
export PATH := $(PATH):/opt/swift/usr/bin:/opt/swift/bin

PREFIX ?= /usr/local
BINARY := .build/release/martlet
VENV := .build/venv
# The compilers take a tenth less time with this allocator.
BUILD := LD_PRELOAD=libmimalloc.so.2 swift build
# The C++ library's headers, precompiled: a third of the time for each of BoringSSL's 526 files.
HEADERS := .build/headers
CLANG := $(dir $(realpath $(shell PATH="$(PATH)" command -v swift)))clang
precompiled = -Xcxx -include-pch -Xcxx $(CURDIR)/$(HEADERS)/O$1.pch
# What a backtrace needs. To describe variables too, for a debugger, takes a tenth of a build.
LINES_ONLY := -Xswiftc -gline-tables-only -Xcc -gline-tables-only -Xcxx -gline-tables-only
# A quarter of a debug build: the index serves to find tests only, and each batch imports all again.
THRIFTY := -Xswiftc -index-ignore-system-modules -Xswiftc -index-ignore-clang-modules \
    -Xcxx -index-ignore-system-symbols -Xswiftc -driver-batch-count -Xswiftc 1
# A quarter less again, but after a change its whole module is compiled anew: for those who build once.
ifdef ONCE
THRIFTY += -Xswiftc -wmo -Xswiftc -no-emit-module-separately-wmo -Xswiftc -disable-batch-mode \
    -Xswiftc -num-threads -Xswiftc 1
endif
# Debug builds have a folder of their own, so that they need not wait for the release.
TESTS := .build/tests
# One set of flags for all debug builds of `test` and `verify`, so that nothing is built twice.
STRICT := --scratch-path $(TESTS) -Xswiftc -warnings-as-errors \
    --explicit-target-dependency-import-check error $(LINES_ONLY) $(THRIFTY) $(call precompiled,0)
DEBUG_BUILD := CC=$(CURDIR)/scripts/debug-clang CLANG=$(CLANG) $(BUILD) $(STRICT)
# With Swift's libraries inside: the binary runs where there is no Swift, starts in half the time and needs less memory.
# Debug builds and fuzzing look for overlapping accesses, releases do not (ADR 17).
RELEASE = -c release --static-swift-stdlib -Xswiftc -enforce-exclusivity=unchecked $(LINES_ONLY) $(LAYOUT) \
    $(call precompiled,2)
# What nothing calls is left out, and what a node runs stands together (ADR 24).
LAYOUT := -Xswiftc -Xfrontend -Xswiftc -function-sections -Xswiftc -use-ld=lld -Xlinker --no-export-dynamic \
    -Xlinker --symbol-ordering-file=$(CURDIR)/packaging/link-order.txt -Xlinker --no-warn-symbol-ordering
SWIFT_SOURCES = $(shell git ls-files 'Package.swift' 'Sources/*.swift' 'Tests/*.swift' \
    'Examples/*.swift' | grep -v /Generated/)
MINUTES ?= 3
# `simulate-seeds` runs so many times as many.
TIMES ?= 1
JOBS ?= $(shell nproc)
# Tests with nodes of their own, which run by themselves: beside thousands that compute, they would time out.
WITH_NODES := ^(Martlet[A-Za-z]*|martlet|RegistryService|SharedFetching)Tests[.]
# Those of tools block their threads: behind hundreds of them, the others would time out, too.
FEW_AT_A_TIME := SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH=8
# To find out that nothing is to be built takes SwiftPM up to half a minute.
BUILT := --assume-old=build --assume-old=build-tests
# Three at a time: they mostly wait, for timeouts that clients and brokers have.
CLIENT_TESTS ?= -m "not slow" -n 3 --dist worksteal

.DEFAULT_GOAL := build
MAKEFLAGS += --no-print-directory
.PHONY: build start cluster test test-swift test-clients verify format lint generate \
    check-generated check-docs check-released bench link-order chaos coverage docs simulate simulate-seeds \
    planted marks power-cuts fuzz fuzz-smoke soak install package package-test clean libraries \
    all-libraries clients programs build-tests tests-meanwhile seeds-meanwhile

## build: the release binary at .build/release/martlet
build: libraries
	@test -x $(BINARY) || echo "Building Martlet for release. A first build also builds its" \
	    "libraries: about twenty minutes on two cores. Later ones take seconds."
	$(BUILD) $(RELEASE) --product martlet

## start: a node on localhost:9092 with its data under ./data
start: build
	exec $(BINARY) server

## cluster: three nodes on localhost:9092, :9192 and :9292 until Ctrl-C (docs/operations/running-a-cluster.md)
cluster: build
	exec scripts/cluster

## test: real clients against a release server, then unit tests
test: all-libraries
	$(MAKE) -j test-clients tests-meanwhile $(MEANWHILE)
	$(MAKE) $(BUILT) test-swift

# The release is often built on one core, and clients mostly wait. These get what they leave.
tests-meanwhile:
	@mkdir -p .build
	chrt --idle 0 $(MAKE) build-tests >.build/tests.log 2>&1 || { tail -n 100 .build/tests.log; exit 1; }

seeds-meanwhile: programs
	chrt --idle 0 $(MAKE) simulate-seeds

build-tests: all-libraries
	@test -d $(TESTS) || echo "Building the tests: about a quarter of an hour on two cores, the first time."
	$(DEBUG_BUILD) --build-tests

## test-swift: unit tests; TARGET=LogStorage builds and runs only that module's, FILTER= selects by name
ifdef TARGET
# SwiftPM does not notice that the variable changed the manifest, so it must plan the build again.
test-swift: export MARTLET_TEST_TARGETS = $(TARGET)
test-swift: all-libraries
	$(DEBUG_BUILD) --disable-build-manifest-caching --product martletPackageTests
	$(FEW_AT_A_TIME) swift test --skip-build $(STRICT) $(if $(FILTER),--filter '$(FILTER)'); \
	    status=$$?; rm -f $(TESTS)/debug.yaml; exit $$status
else
test-swift: build-tests
ifdef FILTER
	swift test --skip-build $(STRICT) --filter '$(FILTER)'
else
	swift test --skip-build $(STRICT) --skip '$(WITH_NODES)'
	$(FEW_AT_A_TIME) swift test --skip-build $(STRICT) --filter '$(WITH_NODES)'
endif
endif

test-clients: programs clients
	$(VENV)/bin/python -m pytest tests-clients $(CLIENT_TESTS)

# What client tests run besides the server.
programs: build
	for example in exactly-once-copy record-pipe word-count; do \
	    $(BUILD) $(RELEASE) --product $$example || exit 1; done

## verify: everything that must hold before a change lands
verify: MEANWHILE = seeds-meanwhile
verify: lint test
	$(MAKE) -j $(BUILT) check-generated check-docs check-released

## format: rewrite the sources as `swift format` wants them
format:
	swift format --in-place --parallel $(SWIFT_SOURCES)

## lint: fail on any source that `swift format` would complain about
lint:
	swift format lint --strict --parallel $(SWIFT_SOURCES)

## generate: write the Swift of every message in Schemas/, and the tables of docs/
generate: all-libraries
	$(DEBUG_BUILD) --product protocolgen
	$(TESTS)/debug/protocolgen
	$(DEBUG_BUILD) --build-tests
	REWRITE=1 swift test --skip-build $(STRICT) --filter ManualTests

# The tables of docs/ are among what `test-swift` checks (ManualTests).
check-generated: build-tests
	$(TESTS)/debug/protocolgen --check

# Seconds, since the modules are built: links of the client's reference and articles lead somewhere.
check-docs: build-tests
	scripts/docs

# What releases have promised: data, flags, config keys and API, where the kit that tries them is at hand.
check-released: build build-tests
	@! test -x ../shared/released/check || BUILD=$(TESTS) ../shared/released/check

## bench: measure and print a Markdown table (docs/reference/performance.md)
bench: build all-libraries clients
	for product in client-load streams-load; do \
	    $(BUILD) $(RELEASE) --product $$product || exit 1; done
	scripts/install-packages gcc libc6-dev librdkafka-dev wrk
	$(BUILD) $(RELEASE) --product imagescale
	$(VENV)/bin/python bench/bench.py

## link-order: find out anew which functions a node runs, and link them together (ADR 24)
link-order: build clients
	scripts/install-packages valgrind
	$(VENV)/bin/python scripts/link-order
	rm $(BINARY)
	$(MAKE) build

## simulate: clusters under faults by seed, for so many minutes
simulate: libraries
	$(BUILD) $(RELEASE) --product simulate
	.build/release/simulate --jobs $(JOBS) --minutes $(MINUTES)

## planted: which planted bugs the simulator finds, and after how many seeds (docs/internals/testing.md)
planted: libraries
	$(BUILD) $(RELEASE) --product simulate -Xswiftc -DPLANTED_BUGS \
	    --scratch-path .build/planted
	.build/planted/release/simulate --planted all --seeds 1...1000 --times 3 --minutes 5

## marks: which rare paths the simulator takes; fails when one is not taken (docs/internals/testing.md)
marks: libraries
	$(BUILD) $(RELEASE) --product simulate -Xswiftc -DPLANTED_BUGS \
	    --scratch-path .build/planted
	.build/planted/release/simulate --marks --operators --jobs $(JOBS) \
	    --seeds 1...$(or $(SEEDS),2000)

## coverage: which lines of the cores unit tests and simulation reach; fails under 90 % of a core
coverage: all-libraries
	scripts/coverage

## power-cuts: every power cut at every call to the file system of scripted logs (docs/internals/testing.md)
power-cuts: build-tests
	POWER_CUTS=$(or $(CUTS),256) swift test --skip-build $(STRICT) --filter Crash

# The same seeds each time, so that a change is judged by itself; `make simulate` draws new ones.
simulate-seeds: libraries
	$(BUILD) $(RELEASE) --product simulate
	$(call seeds,200,--short)
	$(call seeds,80,--operators --short)
	$(call seeds,25,--operators)
	$(call seeds,40,--operators --alone)
	$(call seeds,40,--swift-clients --short)
	$(call seeds,100,--streams)
	$(call seeds,35)
	$(call seeds,120,--alone)
seeds = .build/release/simulate $2 --jobs $(JOBS) --seeds 1...$$(($1 * $(TIMES)))

## fuzz: all that is parsed, with libFuzzer and the address sanitizer, for so many minutes in all
fuzz: libraries
	scripts/fuzz --minutes $(MINUTES)

# A little of it, the same inputs each time. It builds the package once more, which is too long for
# `verify`: there, unit tests give each target its corpus, without the sanitizer.
fuzz-smoke: libraries
	scripts/fuzz --runs 20000

## soak: what takes too long for every change: nodes killed while they compact, and while applications and connectors run; wild requests
soak: build clients fuzz-smoke .build/seaweedfs
	for seed in 1 2 3 4 5 6; do SEED=$$seed ROUNDS=$(or $(ROUNDS),50) $(VENV)/bin/python -m pytest -s \
	    tests-clients/test_compaction_kill.py || exit 1; done
	KILLS=60 $(VENV)/bin/python -m pytest tests-clients/test_add_ons.py
	$(BUILD) $(RELEASE) --product word-count
	$(MAKE) simulate-seeds TIMES=5
	.build/release/simulate --streams --jobs $(JOBS) --seeds 1...20000
	RECORDS=1000000 KILLS=50 NODE_KILLS=20 $(VENV)/bin/python -m pytest -s -m slow \
	    tests-clients/test_streams.py
	RECORDS=1000000 SECONDS=600 $(VENV)/bin/python -m pytest -s -m slow \
	    tests-clients/test_{connector_soak,jms_amqp,connect_distributed,odd_text,frames}.py

## chaos: a cluster of real nodes under faults and load; SEED=, ROUNDS=, NODES=, LONGEST_PAUSE=, TLS=1
chaos: build clients
	$(BUILD) $(RELEASE) --product record-pipe
	ROUNDS=$(or $(ROUNDS),200) $(VENV)/bin/python -m pytest -s -m slow tests-clients/test_chaos.py

## docs: the references and articles of the client and of streams, by DocC, at .build/docs*
docs: libraries
	$(DEBUG_BUILD) --target MartletStreams
	scripts/docs

## install: the binary and its kafka-* links under PREFIX
install: build
	scripts/install-links $(BINARY) "$(DESTDIR)$(PREFIX)"

## package: a tarball, a Debian package and a container image in .build/package (docs/getting-started/install.md)
package: build
	scripts/install-packages busybox-static
	scripts/package

## package-test: install and run them on bare Debian 12 and 13, as root; PREVIOUS=older.deb
package-test:
	scripts/install-packages debootstrap iproute2 kcat systemd python3-pytest python3-yaml
	/usr/bin/python3 -m pytest -p no:cacheprovider tests-packages

## clean: remove all that was built; ./data stays
clean:
	rm -rf .build

libraries: $(HEADERS)/O0.pch $(HEADERS)/O2.pch
	@scripts/install-packages libsnappy-dev liblz4-dev libzstd-dev zlib1g-dev openssl libmimalloc2.0

# With the flags of SwiftPM that change the language; made anew for other headers or another compiler.
$(HEADERS)/O%.pch: packaging/precompiled.h $(CLANG)
	@mkdir -p $(@D)
	@$(CLANG) -x c++-header -std=c++17 -fblocks -fPIC -O$* -fpch-instantiate-templates -MD -MP $< -o $@
-include $(wildcard $(HEADERS)/*.d)

# What all of the package needs, and `martlet` does not.
all-libraries: libraries
	@scripts/install-packages liblmdb-dev

clients:
	@scripts/install-clients

# Debian has none.
.build/seaweedfs:
	@command -v micromamba >/dev/null || { echo "SeaweedFS comes from conda-forge: install micromamba"; exit 1; }
	micromamba create --yes --quiet --prefix $(abspath $@) --channel conda-forge seaweedfs

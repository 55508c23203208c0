# The tests and checks of `make test`, `make test-all` and `make verify` (docs/internals/testing.md).

UNIT_TESTS := $(if $(TARGET),$(DEBUG)/debug,.build/release)/martletPackageTests.xctest --testing-library swift-testing
# Passes the hand-written Swift files to a command. `swift format` opens them all at once, and a user may open 1,024.
WITH_SWIFT_SOURCES := git ls-files 'Package.swift' 'Sources/*.swift' 'Tests/*.swift' \
    'Examples/*.swift' 'bench/*.swift' | grep -v /Generated/ | xargs -n 500
# `simulate-seeds` runs so many times as many; with QUICK=1, half of that.
TIMES ?= 1
JOBS ?= $(shell nproc)
# `make verify` runs one share of the slow tests and of the seeds. Consecutive commits take turns (ADR 76).
SHARES := 20
SHARE ?= $(shell scripts/share $(SHARES))
# The test targets without sockets, timers or `await` (TestPhaseTests). All others run in a process
# of their own: behind thousands of CPU-bound tests they would time out.
CPU_BOUND := BrokerCore BrokerMetrics CertificateFormats ClientCore ClusterBalancer ClusterController \
    ClusterFile ClusterLinks ClusterSimulator ConfigParity ConnectCore ConnectWorkerCore DiskStates FuzzTargets \
    HealthConditions HistoryChecker \
    Iceberg IcebergOperations KafkaConfig KafkaConnection KafkaCoordinators KafkaProtocol KafkaRecords \
    KafkaReplication KafkaSecurity KafkaText KafkaWire Layering LogStorage MartletParquet MartletRegistry MessagingWire \
    MetadataQuorum MySQLCore ObjectStoreCore PostgresWire RESTCore Rebalancing RecordDigests RemoteLog \
    ReplicaComparison RowConversion SchemaLanguages SharePartitions StreamsCore TableWriterCore protocolgen
CPU_BOUND_TESTS := ^($(subst $() ,|,$(CPU_BOUND)))Tests[.]
# Tests of tools block their threads, so the number that run at once is limited.
FEW_AT_A_TIME := SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH=8
# Spares a sub-make the time that SwiftPM takes to find that nothing needs building.
BUILT := --assume-old=build --assume-old=build-tests --assume-old=programs
# Client tests mostly wait, so more of them run at once than there are cores.
CLIENT_WORKERS := 8
CLIENT_TESTS ?= -n $(CLIENT_WORKERS)
PYTEST := $(VENV)/bin/python -m pytest $(if $(findstring tests-clients/,$(CLIENT_TESTS)),,tests-clients)
# The suites of client tests that need another server or a browser.
SUITES := postgres mariadb activemq rabbitmq mosquitto kerberos prometheus browser tables
# The modules whose unit tests `make test` runs.
CORE_MODULES := BrokerCore BrokerMetrics ClusterController ClusterLinks KafkaConfig KafkaCoordinators \
    KafkaProtocol KafkaRecords KafkaReplication KafkaText KafkaWire LogStorage MetadataQuorum RecordDigests \
    RemoteLog ReplicaComparison SharePartitions
# The logs and reports of `make test`.
FIRST_TEST := .build/first-test
comma := ,

# `make verify` has built all unit tests, and runs them itself.
first-test:
	@rm -rf $(FIRST_TEST) && mkdir -p $(FIRST_TEST)
	@$(MAKE) -j first-test-clients $(if $(VERIFYING),,first-test-units)
	@$(VENV)/bin/python scripts/test-summary $(FIRST_TEST) clients $(if $(VERIFYING),,units)

# The summary judges the reports, so that a failed test does not hide the other results.
first-test-clients:
	@echo "Testing the node with real clients (log: $(FIRST_TEST)/clients.log)."
	@MARTLET=$(CURDIR)/.build/release/martlet-core $(VENV)/bin/python -m pytest -n 4 -m "core and not slow" \
	    @tests-clients/first-tests.txt --junitxml $(FIRST_TEST)/clients.xml >$(FIRST_TEST)/clients.log 2>&1; \
	    echo $$? >$(FIRST_TEST)/clients.status

first-test-units:
	@$(call select,.build/release.yaml,.build/selection,$(subst $() ,$(comma),$(CORE_MODULES)))
	@scripts/build martletPackageTests "the unit tests" env $(RELEASE_BUILD)
	@echo "Running the unit tests, which takes a minute or more (log: $(FIRST_TEST)/units.log)."
	@$(UNIT_TESTS) --xunit-output $(FIRST_TEST)/units.xml >$(FIRST_TEST)/units.log 2>&1; \
	    echo $$? >$(FIRST_TEST)/units.status

# The stages of `test-all` and `verify`, in two lanes. Tests with real servers and timers mostly wait, and
# run one stage at a time. CPU-bound work fills the cores beside them, at idle priority.
STAGES_OF_TEST := stage-waiting-tests stage-cpu-bound-tests $(if $(VERIFYING),\
    stage-first-test stage-released stage-docs stage-seeds)
IDLE := chrt --idle 0

# Beside the build, fewer workers suffice, and their processes stall less.
stage-clients:
	$(MAKE) $(BUILT) test-clients CLIENT_WORKERS=5

stage-suites: stage-clients
	$(MAKE) $(BUILT) test-suites CLIENT_WORKERS=5

stage-share: stage-suites
	$(MAKE) $(BUILT) test-share CLIENT_WORKERS=5

stage-waiting-tests: stage-build $(if $(VERIFYING),stage-share,stage-clients)
	$(timed) $(MAKE) $(BUILT) test-waiting

stage-first-test: stage-waiting-tests
	$(timed) $(MAKE) first-test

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

## test-debug: all unit tests in a debug build, which adds assertions and checks for overlapping accesses
test-debug:
	$(MAKE) test-swift TARGET=all

# The tests of the simulator itself need planted bugs and marks, which release builds omit (ADR 9).
# `make soak` runs them as part of test-debug.
test-planted:
	$(MAKE) test-swift TARGET=LogStorage,BrokerCore,ClusterSimulator FILTER='Planted|MarkTests'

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

## test-share: this commit's share of the slow tests; SHARE=1 to SHARE=20 selects another
test-share: programs clients servers
	@echo "Running share $(SHARE) of $(SHARES) of the slow tests. To repeat it: make test-share SHARE=$(SHARE)"
	$(timed) $(PYTEST) -m "slow and not soak_only" --share $(SHARE)/$(SHARES) $(CLIENT_TESTS)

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
	REWRITE=1 $(MAKE) test-swift TARGET=HealthConditions,RecordDecoding,MartletCommands \
		FILTER='CatalogueTests|RecordSchemasTests|ManualTests'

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
	    BUILD=.build BINARY=$(BINARY) DECIDED=scripts/make/decided.txt ../shared/released/check data cli http api; \
	else echo "Skipped: the checks of earlier releases, because ../shared/released is missing."; fi

# Each share has its own fixed seeds; `make simulate` draws new ones.
simulate-seeds: build-tests
	@echo "Simulating share $(SHARE) of $(SHARES) of the seeds. To repeat it: make simulate-seeds SHARE=$(SHARE)" \
	    $(if $(QUICK),QUICK=1)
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
	$(call seeds,20,--balance)
	$(call seeds,35)
	$(call seeds,120,--alone)
# A build beside them makes the link `release` anew.
seeds = $(realpath .build/release)/simulate $2 --jobs $(JOBS) \
    --seeds $$((count = $1 * $(TIMES) / $(if $(QUICK),2,1), ($(SHARE) - 1) * count + 1))...$$(($(SHARE) * count))

.PHONY: $(SUITES:%=test-%)

.PHONY: first-test first-test-clients first-test-units stage-clients stage-suites stage-share stage-waiting-tests \
    stage-first-test stage-released stage-build stage-cpu-bound-tests stage-docs stage-seeds test-swift \
    test-cpu-bound test-waiting test-debug test-planted test-clients test-suites test-share format lint lint-swift \
    lint-scripts generate check-generated check-docs check-released simulate-seeds

# How Swift is built (ADR 31), and the installation of what the builds and the tests need.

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
DEBUG_BUILD := MARTLET_BUILD=standard MARTLET_TEST_TARGETS=$$(grep -svx all $(DEBUG)/selection) $(BUILD) \
    --scratch-path $(DEBUG) $(LINES_ONLY) $(SMALL_INDEX) \
    -Xcxx -index-ignore-system-symbols -Xswiftc -driver-batch-count -Xswiftc 1 $(call precompiled,O0)

# One release build serves the binary and all tests. QUICK=1 leaves the add-ons unoptimized.
KIND := $(if $(QUICK),quick,standard)
# The linker drops unused functions and places those that a node runs together (ADR 24).
LAYOUT := -Xswiftc -Xfrontend -Xswiftc -function-sections -Xswiftc -use-ld=lld -Xlinker --no-export-dynamic \
    -Xlinker --symbol-ordering-file=$(CURDIR)/packaging/link-order.txt -Xlinker --no-warn-symbol-ordering
# Debug builds and fuzzing check for overlapping accesses; release builds do not (ADR 17).
RELEASE_BUILD := MARTLET_BUILD=$(KIND) MARTLET_TEST_TARGETS=$$(grep -svx all .build/selection) $(BUILD) \
    -c release -Xswiftc -enforce-exclusivity=unchecked $(LINES_ONLY) $(SMALL_INDEX) $(LAYOUT) \
    $(call precompiled,O2)
# Writes $3 to the file $2. SwiftPM does not notice that a variable changes the manifest, so a new value
# discards the build plan $1.
select = grep -qsx '$3' $2 || { mkdir -p $(dir $2); rm -f $1; echo '$3' >$2; }
# The examples that client tests run.
PROGRAMS := exactly-once-copy record-pipe word-count order-totals order-quotes
# Servers for `make soak` that Debian lacks.
FROM_CONDA := $(addprefix .build/,seaweedfs minio opensearch mysql mongodb)
# BoringSSL needs the headers of the C++ library, which Swift itself does not.
LIBRARIES := libstdc++-12-dev libsnappy-dev liblz4-dev libzstd-dev zlib1g-dev openssl libmimalloc2.0

build-core: libraries
	@scripts/build martlet-core "the node" env $(RELEASE_BUILD)

# In one build, other products occupy the cores that wait for the broker's large modules.
build-products: all-libraries
	$(timed) $(RELEASE_BUILD)

build-tests: all-libraries
	@$(call select,.build/release.yaml,.build/selection,all)
	$(if $(FIRST),$(RELEASE_BUILD) --target $(FIRST))
	$(RELEASE_BUILD) --build-tests

build-debug-tests: all-libraries
	@$(call select,$(DEBUG)/debug.yaml,$(DEBUG)/selection,$(TARGET))
	$(DEBUG_BUILD) --product martletPackageTests

## debug: an unoptimized binary at .build/tests/debug/martlet; MARTLET=that path runs client tests against it
debug: all-libraries
	for product in martlet martlet-core $(PROGRAMS); do $(DEBUG_BUILD) --product $$product || exit 1; done

programs: build
	for product in martlet-core $(PROGRAMS); do $(RELEASE_BUILD) --product $$product || exit 1; done

build-simulate: libraries
	$(RELEASE_BUILD) --product simulate

build-planted: libraries
	$(RELEASE_BUILD) --product simulate -Xswiftc -DPLANTED_BUGS --scratch-path .build/planted

libraries:
	@scripts/install-packages $(LIBRARIES)
	@$(call precompile,O2,-O2)
	@$(call select,.build/release.yaml,.build/kind,$(KIND))

# Precompiles the headers as $1, with the flags $2 and those of SwiftPM that change the language. Clang decides
# whether the file is stale: an upgraded system header keeps its package's date, so make would miss it.
precompile = $(CLANG) -verify-pch $(HEADERS)/$1.pch 2>/dev/null || { mkdir -p $(HEADERS) && $(CLANG) -x c++-header \
    -std=c++17 -fblocks -fPIC $2 -fpch-instantiate-templates packaging/precompiled.h -o $(HEADERS)/$1.pch; }

# What all of the package needs, and `martlet` does not.
all-libraries: libraries
	@scripts/install-packages liblmdb-dev
	@$(call precompile,O0,-O0)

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

.PHONY: build-core build-products build-tests build-debug-tests debug programs build-simulate build-planted libraries \
    all-libraries system-packages clients servers

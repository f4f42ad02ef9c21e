# Targets and what they do: `make help`. `make verify` is exactly what CI runs.

SHELL := bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help
# The recipes of one target follow each other, and the last line is the test runner's.
.NOTPARALLEL:
MAKEFLAGS += --no-print-directory
.DELETE_ON_ERROR:

# Tests are built like releases. With cgo, Pebble allocates and compresses differently, and most packages are compiled a second time.
export CGO_ENABLED = 0
# Container images often set this. Each Python program of a test would then compile the client again, which doubles its time to start.
unexport PYTHONDONTWRITEBYTECODE

# The tiers' time limits, here and nowhere else.
UNIT_LIMIT        ?= 10m
INTEGRATION_LIMIT ?= 20m
E2E_LIMIT         ?= 40m
CONFORMANCE_LIMIT ?= 30m
RACE_LIMIT        ?= 15m
LONG_LIMIT        ?= 120m

# `make sample` runs one part in so many of the tests that `make test` leaves out.
SAMPLE_PARTS ?= 12

# How long each fuzzer runs.
FUZZ_TIME ?= 5m

# How long a chaos does harm, and where its faults begin (default: the time).
CHAOS_TIME ?= 3m
SEED ?=

# How long each of the four tests of `make generated` starts new cases.
GENERATED_TIME ?= 20m

# The same on every machine, whatever its number of cores: how many packages and how many parallel tests of
# a package run at a time. Packages with clusters in them run one after the other.
UNIT_FLAGS    ?= -p=2 -parallel=4
CLUSTER_FLAGS ?= -p=1 -parallel=2 -count=1

# Packages that make `make race`.
CORE_PKGS ?= ./coordinator/... ./raftstore/... ./stateserver/... ./internal/... ./clients/go/...

# Flags for go test, as in: make test-integration TEST_ARGS='-run LeaderKill -v'
TEST_ARGS ?=
BENCH_ARGS ?= -bench=. -benchmem

# The Kafka engine that needs cgo, a module of its own.
LIBRDKAFKA := clients/go/kafka/librdkafka

TOOLS := build/tools
PROTO_TOOLS := $(TOOLS)/buf $(TOOLS)/protoc-gen-go $(TOOLS)/protoc-gen-go-grpc $(TOOLS)/protoc-gen-grpc-gateway $(TOOLS)/protoc-gen-openapiv2

##@ Build

.PHONY: build
# The compiler spends a third of its time on collecting its own garbage, if it is let.
build: export GOGC = off
build: export GOMEMLIMIT = 1GiB
build: needs-build ## server, command line and the checkpoint example into bin/ (the first time minutes, then seconds)
	go build -ldflags='-s -w' -o bin/ ./cmd/holdfast ./cmd/holdfastd
	go build -ldflags='-s -w' -o bin/holdfast-example-checkpoint ./clients/go/examples/checkpoint
	if command -v $${CC:-cc} >/dev/null; then cd $(LIBRDKAFKA) && CGO_ENABLED=1 go build ./...; fi

.PHONY: build-bench
build-bench: build ## the same, and holdfast-bench, which `holdfast bench` runs
	go build -ldflags='-s -w' -o bin/ ./cmd/holdfast-bench

.PHONY: build-released
build-released: ## holdfastd of the first release, from which the end-to-end tests upgrade
	rm -rf build/released
	mkdir -p build/released
	git archive 7dd8138 | tar -x -C build/released
	cd build/released && go build -o $(CURDIR)/bin/holdfastd-released ./cmd/holdfastd

.PHONY: build-next
build-next: ## holdfastd of the version after this one, for the rolling upgrade of the end-to-end tests
	rm -rf build/next
	go build -overlay="$$(scripts/overlay.sh $(CURDIR)/build/next next-release)" -o bin/holdfastd-next ./cmd/holdfastd

.PHONY: demo
demo: build ## a cluster, an embedded Kafka and a job to watch, on this machine
	bin/holdfast demo

.PHONY: clean
clean: ## remove bin/ and build/ (tools come back from their cache)
	rm -rf bin build

##@ Test

# What `make test` takes of the larger tiers: of each kind of failure and of each part the test that finds most.
QUICK_INTEGRATION := ^Test(Imports|Results_|LeaderKill|HostKill_Resumes|OperatorKill_GoesOn|AllNodesRestart|BoundedSource|Kinds_Filesystem|OperatorStates_Memory|Sink_ExactlyOnce|StopWithSavepoint_Filesystem|Membership_ReplaceNode|BadInput_Calls|TLS_LeaderKill|KeyBy_Counts|Shuffle_(BadGraphs|Completed))
QUICK_E2E         := ^Test(Process_Kills|DeadLetters|Sink_ExactlyOnce$$|Pages|OurCommands)
# Pages of the manual whose commands take long. `make verify` runs them.
LONG_PAGES        := ^TestPages_CommandsWork$$/^(failed-records|languages|reference_state|savepoints|state).md$$

.PHONY: test
test: needs-test build-bench venv-python venv-formats postgres ## the tests that find most, with one real Kafka: about eight minutes with warm caches
	scripts/together.sh '$(MAKE) test-short' '$(MAKE) test-quick-compat test-conformance test-quick-integration'
	$(MAKE) test-generated test-quick-e2e

.PHONY: test-quick-compat
test-quick-compat:
	$(MAKE) test-compat TEST_ARGS=-skip=_Rescale

.PHONY: test-quick-integration
test-quick-integration:
	scripts/gotest.sh 'scenarios in process' $(INTEGRATION_LIMIT) ./integration -- $(CLUSTER_FLAGS) -run='$(QUICK_INTEGRATION)'
	scripts/gotest.sh 'files and sources' $(INTEGRATION_LIMIT) ./integration/sources -- $(CLUSTER_FLAGS) -run='^TestFiles_(ASecondRun|DeadLetters|Watched)|^TestK18'
	scripts/gotest.sh sinks $(INTEGRATION_LIMIT) ./integration/sinks -- $(CLUSTER_FLAGS) -run='^TestPostgres_Outage'
	scripts/gotest.sh 'oracle of the benchmark' $(UNIT_LIMIT) ./integration/nexmark/go/loop -- $(UNIT_FLAGS)

.PHONY: test-quick-e2e
test-quick-e2e:
	HOLDFAST_TEST_KILLS=1 HOLDFAST_TEST_S3=none HOLDFAST_TEST_HDFS=none E2E_PKGS=./integration/e2e scripts/e2e.sh $(INTEGRATION_LIMIT) $(CLUSTER_FLAGS) -run='$(QUICK_E2E)' -skip='$(LONG_PAGES)'

.PHONY: test-long-pages
test-long-pages: build-bench venv-python
	HOLDFAST_TEST_S3=none HOLDFAST_TEST_HDFS=none E2E_PKGS=./integration/e2e scripts/e2e.sh $(INTEGRATION_LIMIT) $(CLUSTER_FLAGS) -run='$(LONG_PAGES)'

TUTORIAL := HOLDFAST_TEST_S3=none HOLDFAST_TEST_HDFS=none E2E_PKGS=./integration/e2e scripts/e2e.sh $(INTEGRATION_LIMIT) $(CLUSTER_FLAGS)

.PHONY: test-tutorial
test-tutorial: build postgres ## every step of the tutorial in each language
	$(TUTORIAL) -run='^TestTutorial_EveryStep$$' $(TEST_ARGS)

.PHONY: test-installations
test-installations: build ## the tutorial's first job with each client, installed from a package and from a git URL
	HOLDFAST_TEST_INSTALLATIONS=1 HOLDFAST_TEST_KAFKA=none $(TUTORIAL) -run='^TestTutorial_Installations$$' $(TEST_ARGS)

# A third package uses the processors while others wait for timeouts.
.PHONY: test-short
test-short:
	scripts/gotest.sh unit $(UNIT_LIMIT) ./... '!./integration/...' '!./compat/...' '!./clients/conformance/protocol' '!./clients/conformance/simple' '!./clients/conformance/semantics' -- -short $(UNIT_FLAGS) -p=3 $(TEST_ARGS)

.PHONY: test-quick-librdkafka
test-quick-librdkafka:
	scripts/with-librdkafka.sh scripts/gotest.sh librdkafka $(UNIT_LIMIT) ./$(LIBRDKAFKA) -- $(UNIT_FLAGS)

.PHONY: test-all
test-all: test-unit test-python test-typescript test-java test-compat test-generated test-conformance test-integration test-e2e test-postgres test-debezium test-registry ## every test, each for its default length: about an hour

.PHONY: sample
sample: export QUICK_INTEGRATION := $(QUICK_INTEGRATION)
sample: export QUICK_E2E := $(QUICK_E2E)|^TestTutorial_
sample: build-bench build-next venv-python ## one part in SAMPLE_PARTS of what `make test` leaves out: first what concerns changed packages, then by the date
	scripts/sample.sh $(SAMPLE_PARTS)

.PHONY: release-check
release-check: build-released verify test-all test-upgrade generated race planted conformance conformance-planted model-full matrix savepoints restores large-state large-files crashpoints releases languages chaos test-packages test-installations ## all of the above and the long runs: hours

.PHONY: test-unit
test-unit: ## packages other than integration, no network (limit UNIT_LIMIT)
	scripts/gotest.sh unit $(UNIT_LIMIT) ./... '!./integration/...' '!./compat/...' '!./clients/conformance/protocol' '!./clients/conformance/simple' '!./clients/conformance/semantics' -- $(UNIT_FLAGS) $(TEST_ARGS)
	HOLDFAST_KAFKA_ENGINE=librdkafka scripts/with-librdkafka.sh scripts/gotest.sh librdkafka $(UNIT_LIMIT) ./clients/go/kafka ./$(LIBRDKAFKA) -- -run='Source|Reader|Spec|Sink|Engine' $(UNIT_FLAGS)
	scripts/gotest.sh 'unit of builds with crash points' $(UNIT_LIMIT) ./internal/crashpoint -- -tags=crashpoints $(UNIT_FLAGS)
	rm -rf build/next
	scripts/gotest.sh 'unit of the next version' $(UNIT_LIMIT) ./coordinator ./coordinator/jobspec ./raftstore ./stateserver/daemon -- -tags=next_version -overlay="$$(scripts/overlay.sh $(CURDIR)/build/next next-release)" -run='Golden|Next|Version' $(UNIT_FLAGS)

.PHONY: test-python
test-python: ## style, types and tests of the Python client
	$(MAKE) -C clients/python test

.PHONY: test-typescript
test-typescript: ## tests of the TypeScript client that need no cluster
	$(MAKE) -C clients/typescript test

.PHONY: test-java
test-java: ## tests of the Java client that need no cluster
	$(MAKE) -C clients/java test

.PHONY: test-java-cluster
test-java-cluster: build ## the Java client with nodes and a real Kafka, its example and its quick start
	HOLDFAST_TEST_JAVA_INSTALL=1 HOLDFAST_TEST_S3=none HOLDFAST_TEST_HDFS=none E2E_PKGS=./integration/e2e \
	  scripts/e2e.sh $(E2E_LIMIT) $(CLUSTER_FLAGS) -run='^TestJava_' $(TEST_ARGS)

.PHONY: test-examples
test-examples: build postgres ## every recipe of the cookbook in each of its languages
	HOLDFAST_TEST_BIN=$(CURDIR)/bin scripts/gotest.sh cookbook $(INTEGRATION_LIMIT) ./integration/e2e/cookbook -- $(CLUSTER_FLAGS) $(TEST_ARGS)

.PHONY: test-postgres
test-postgres: build postgres ## the PostgreSQL source at full size, and on the newest server of conda-forge: fifteen minutes
	HOLDFAST_TEST_POSTGRES_LONG=1 HOLDFAST_TEST_KILLS=30 HOLDFAST_TEST_BIN=$(CURDIR)/bin \
	  scripts/gotest.sh 'PostgreSQL source' $(E2E_LIMIT) ./integration/e2e/connectors -- -count=1 -run='^TestFollow_(Copies|Retained|Large)' $(TEST_ARGS)
	scripts/postgres-newest.sh scripts/gotest.sh 'newest PostgreSQL' $(UNIT_LIMIT) ./stateserver/connector/postgres/pgsource -- -count=1 $(TEST_ARGS)
	HOLDFAST_TEST_BIN=$(CURDIR)/bin scripts/postgres-newest.sh \
	  scripts/gotest.sh 'newest PostgreSQL with nodes' $(E2E_LIMIT) ./integration/e2e/connectors -- -count=1 -run='^TestFollow_(Copies|Keeps|Life)' $(TEST_ARGS)

.PHONY: test-debezium
test-debezium: postgres ## every type of PostgreSQL through the real Debezium, Kafka and the sink into a second table
	integration/debezium/debezium.sh
	HOLDFAST_TEST_S3=none HOLDFAST_TEST_HDFS=none E2E_PKGS=./integration/debezium scripts/e2e.sh $(INTEGRATION_LIMIT) -count=1 $(TEST_ARGS)

.PHONY: test-registry
test-registry: ## the formats of a Schema Registry against the real Apicurio Registry
	integration/apicurio/apicurio.sh
	HOLDFAST_TEST_APICURIO=1 scripts/gotest.sh registry $(UNIT_LIMIT) ./integration/apicurio -- -count=1 $(TEST_ARGS)

.PHONY: test-compat-rescale
test-compat-rescale:
	$(MAKE) test-compat TEST_ARGS=-run=_Rescale

.PHONY: test-compat
test-compat: build-bench venv-python postgres ## what releases offered to users and what they stored (limit UNIT_LIMIT)
	go build -o bin/compat-program ./compat/programs/go
	PYTHONPATH=clients/python build/venv-python/bin/python -m pytest -q -p no:cacheprovider compat
	scripts/gotest.sh compat $(UNIT_LIMIT) ./compat/... -- -parallel=4 -count=1 $(TEST_ARGS)

# The release whose jobs `make test-upgrade` takes through a rolling upgrade.
RELEASE ?= e0ccdda4

build/release-%/bin/compat-program: $(wildcard compat/programs/go/*.go)
	rm -rf build/release-$*
	mkdir -p build/release-$*
	git archive $* | tar -x -C build/release-$*
	cp $^ build/release-$*/compat/programs/go
	cd build/release-$* && go build -o bin/ ./cmd/holdfast ./cmd/holdfastd
	cd build/release-$* && go build -o bin/compat-program ./compat/programs/go

.PHONY: test-upgrade
test-upgrade: build venv-python build/release-$(RELEASE)/bin/compat-program ## jobs of RELEASE with open windows, in four languages, through a rolling upgrade of their nodes
	HOLDFAST_TEST_RELEASE=$(CURDIR)/build/release-$(RELEASE) scripts/gotest.sh 'rolling upgrade' $(INTEGRATION_LIMIT) ./compat/stores -- -run=RollingUpgrade -count=1 $(TEST_ARGS)

.PHONY: test-generated
test-generated: ## generated jobs against a reference in all four languages, with fixed seeds, and the cases that once failed: a minute
	scripts/gotest.sh 'generated jobs' $(UNIT_LIMIT) ./integration/generated/... -- -count=1 $(TEST_ARGS)

.PHONY: generated
generated: ## the same from SEED on, for GENERATED_TIME in each of four tests
	scripts/gotest.sh 'generated jobs' $(LONG_LIMIT) ./integration/generated -- -count=1 -v -run='^TestGenerated_' -for=$(GENERATED_TIME) -seed=$(or $(SEED),$$(date +%s)) $(TEST_ARGS)

.PHONY: test-conformance
test-conformance: ## the Go client as a process, held to the protocol rule by rule (limit UNIT_LIMIT)
	HOLDFAST_CONFORMANCE=go scripts/gotest.sh conformance $(UNIT_LIMIT) ./clients/conformance/protocol -- -parallel=4 -count=1 $(TEST_ARGS)

.PHONY: conformance
conformance: build venv-python ## every client, by the protocol and on a cluster with a real Kafka: clients/conformance/matrix.md
	scripts/conformance.sh $(CONFORMANCE_LIMIT) $(TEST_ARGS)

.PHONY: conformance-planted
conformance-planted: venv-python ## plants the bugs of clients/conformance/DESIGN.md in each client: the kit must catch them
	HOLDFAST_TEST_PLANTED=1 scripts/gotest.sh 'planted bugs of clients' $(CONFORMANCE_LIMIT) ./clients/conformance/protocol ./clients/conformance/simple -- -run='^TestPlanted$$' -count=1 -v $(TEST_ARGS)

# The packages whose hottest functions have limits.
INSTRUCTIONS_PKGS := ./clients/go ./internal/engine/edgecodec ./clients/go/kafka/internal/fetch ./internal/engine/rounds ./internal/engine/slot \
  ./internal/engine/workingcopy ./internal/grpccodec ./internal/rows/fileformat ./internal/rows/messageformat \
  ./stateserver/backend/filesystem ./stateserver/connector/kafka ./stateserver/connector/postgres ./stateserver/shortcut

.PHONY: instructions
instructions: ## count instructions and allocations of the record path, and write them as the new limits
	go test -count=1 -run='^TestInstructions_' -v $(INSTRUCTIONS_PKGS) -update $(TEST_ARGS) | grep -v '^\(=== RUN\|PASS\)'

.PHONY: test-integration
test-integration: ## scenarios with nodes and Kafka in process (limit INTEGRATION_LIMIT)
	scripts/gotest.sh integration $(INTEGRATION_LIMIT) ./integration/... '!./integration/e2e/...' '!./integration/generated/...' -- $(CLUSTER_FLAGS) $(TEST_ARGS)
	scripts/gotest.sh 'state larger than memory' $(INTEGRATION_LIMIT) ./stateserver/backend/rocksdb -- -tags=largestate -run=LargerThanMemory -count=1

.PHONY: test-e2e
test-e2e: build-bench build-next venv-python ## scenarios with real processes and a real Apache Kafka (limit E2E_LIMIT)
	scripts/e2e.sh $(E2E_LIMIT) $(CLUSTER_FLAGS) $(TEST_ARGS)

.PHONY: matrix
matrix: build ## the counter on every state backend and every checkpoint storage, with kills: one table
	HOLDFAST_TEST_MATRIX=1 HOLDFAST_TEST_KAFKA=none E2E_PKGS=./integration/e2e/backends \
	  scripts/e2e.sh $(E2E_LIMIT) $(CLUSTER_FLAGS) -run='^TestBackends_Matrix$$' -v $(TEST_ARGS)

.PHONY: savepoints
savepoints: build ## a savepoint of each state backend restored into each other one, at parallelism 1, 4 and 2: one table
	HOLDFAST_TEST_KAFKA=none HOLDFAST_TEST_S3=none HOLDFAST_TEST_HDFS=none E2E_PKGS=./integration/e2e/backends \
	  scripts/e2e.sh $(E2E_LIMIT) $(CLUSTER_FLAGS) -run='^TestBackends_SavepointPairs$$' -v $(TEST_ARGS)

.PHONY: restores
restores: build ## jobs with output that nobody has published, restored in every way against a real Kafka (three minutes)
	HOLDFAST_TEST_RESTORES=1 HOLDFAST_TEST_KAFKA=none HOLDFAST_TEST_S3=none HOLDFAST_TEST_HDFS=none E2E_PKGS=./integration/e2e \
	  scripts/e2e.sh $(E2E_LIMIT) $(CLUSTER_FLAGS) -run='^TestSinkRestore_RealKafka$$' -v $(TEST_ARGS)

.PHONY: large-state
large-state: build ## a node under a hard limit of memory with a state five times as large (minutes, 3 GB of disk)
	HOLDFAST_TEST_LARGE_STATE=1 HOLDFAST_TEST_KAFKA=none HOLDFAST_TEST_S3=none HOLDFAST_TEST_HDFS=none E2E_PKGS=./integration/e2e/backends \
	  scripts/e2e.sh $(E2E_LIMIT) $(CLUSTER_FLAGS) -run='^TestBackends_LargerThanMemory$$' -v $(TEST_ARGS)

.PHONY: large-files
large-files: build ## a node reads a CSV file of 10 GB and writes ten million rows within 300 MiB (four minutes, 10 GB of disk)
	HOLDFAST_TEST_LARGE_FILES=1 HOLDFAST_TEST_KAFKA=none HOLDFAST_TEST_S3=none HOLDFAST_TEST_HDFS=none E2E_PKGS=./integration/e2e/limits \
	  scripts/e2e.sh $(E2E_LIMIT) $(CLUSTER_FLAGS) -run='^TestLargeFiles_' -v $(TEST_ARGS)

.PHONY: many-keys
many-keys: build venv-python ## the four quick starts, unchanged, with ten million keys (minutes each)
	HOLDFAST_TEST_LARGE_STATE=1 HOLDFAST_TEST_PATIENCE=10m HOLDFAST_TEST_S3=none HOLDFAST_TEST_HDFS=none E2E_PKGS=./integration/e2e \
	  scripts/e2e.sh $(LONG_LIMIT) $(CLUSTER_FLAGS) -run='^TestQuickStart_TenMillionKeys$$' -v $(TEST_ARGS)

.PHONY: chaos
chaos: build venv-python ## jobs from Kafka to Kafka while everything fails, for CHAOS_TIME; SEED=N repeats the faults of one
	HOLDFAST_TEST_CHAOS_TIME=$(CHAOS_TIME) HOLDFAST_TEST_SEED=$(SEED) HOLDFAST_TEST_KAFKA=none HOLDFAST_TEST_S3=none HOLDFAST_TEST_HDFS=none \
	  E2E_PKGS=./integration/e2e/chaos scripts/e2e.sh $(LONG_LIMIT) $(CLUSTER_FLAGS) -run='^TestChaos$$' -v $(TEST_ARGS)

.PHONY: releases
releases: build ## thirty versions of a program take its job over, one after the other, under load
	HOLDFAST_TEST_RELEASES=$${HOLDFAST_TEST_RELEASES:-30} HOLDFAST_TEST_OVERLAP=$${HOLDFAST_TEST_OVERLAP:-10s} HOLDFAST_TEST_S3=none HOLDFAST_TEST_HDFS=none \
	  E2E_PKGS=./integration/e2e/chaos scripts/e2e.sh $(LONG_LIMIT) $(CLUSTER_FLAGS) -run='^TestReleases$$' -v $(TEST_ARGS)

.PHONY: languages
languages: build venv-python ## 20 kills over 100,000 records in each language, and jobs of three languages
	HOLDFAST_TEST_LANGUAGES=1 HOLDFAST_TEST_KILLS=$${HOLDFAST_TEST_KILLS:-20} HOLDFAST_TEST_RECORDS=$${HOLDFAST_TEST_RECORDS:-100000} HOLDFAST_TEST_S3=none HOLDFAST_TEST_HDFS=none \
	  E2E_PKGS=./integration/e2e/languages scripts/e2e.sh $(LONG_LIMIT) $(CLUSTER_FLAGS) -v $(TEST_ARGS)

.PHONY: chaos-plan
chaos-plan: ## the faults of SEED, without any of them
	@HOLDFAST_TEST_SEED=$(SEED) go test ./integration/e2e/chaos -count=1 -run='^TestChaos$$' -plan -v | grep -v '^\(ok\|PASS\|===\|---\)'

.PHONY: crashpoints
crashpoints: build ## a process dies or stands still at each step of a checkpoint, HOLDFAST_TEST_CRASHPOINTS times (20)
	HOLDFAST_TEST_CRASHPOINTS=$${HOLDFAST_TEST_CRASHPOINTS:-20} HOLDFAST_TEST_S3=none HOLDFAST_TEST_HDFS=none E2E_PKGS=./integration/e2e/chaos \
	  scripts/e2e.sh $(LONG_LIMIT) $(CLUSTER_FLAGS) -run='^TestCrashPoints$$' -v $(TEST_ARGS)

# With -short rapid tries a fifth of its random cases, and test-unit has all of them. No test is left out.
.PHONY: race
race: ## the core packages under the race detector (limit RACE_LIMIT)
	CGO_ENABLED=1 scripts/gotest.sh race $(RACE_LIMIT) $(CORE_PKGS) -- -race -short $(UNIT_FLAGS) $(TEST_ARGS)

.PHONY: fuzz
fuzz: ## every fuzzer for FUZZ_TIME each, one after the other (their seeds run in test-unit)
	nice scripts/fuzz.sh $(FUZZ_TIME)

.PHONY: planted
planted: ## plants every bug of planted/README.md: its test must fail
	scripts/planted.sh all

.PHONY: planted-fast
planted-fast: ## those of them that need no cluster, as CI does
	scripts/planted.sh fast

.PHONY: model
model: ## the models of docs/internals/model: small configurations and most mutations, as CI does (two minutes of one core)
	python3 docs/internals/model/exactly_once_model.py
	python3 docs/internals/model/host_state_model.py
	python3 docs/internals/model/release_model.py
	python3 docs/internals/model/exchange_model.py
	python3 docs/internals/model/time_model.py
	python3 docs/internals/model/withdrawal_model.py
	python3 docs/internals/model/target_model.py
	python3 docs/internals/model/table_source_model.py
	python3 docs/internals/model/shared_files_model.py

.PHONY: model-full
model-full: ## every configuration and every mutation of the models (half an hour of one core)
	python3 docs/internals/model/exactly_once_model.py --full
	python3 docs/internals/model/host_state_model.py --full
	python3 docs/internals/model/release_model.py --full
	python3 docs/internals/model/exchange_model.py --full
	python3 docs/internals/model/time_model.py
	python3 docs/internals/model/withdrawal_model.py
	python3 docs/internals/model/target_model.py
	python3 docs/internals/model/table_source_model.py
	python3 docs/internals/model/shared_files_model.py

.PHONY: bench
bench: build-bench ## benchmarks: figures, no verdict; those of the commands need about twelve minutes
	go test -run='^$$' -p=1 $(BENCH_ARGS) ./raftstore/... ./stateserver/storage/... ./stateserver/backend/... ./clients/go/...
	bin/holdfast bench state
	bin/holdfast bench flush
	bin/holdfast bench count
	bin/holdfast bench failover
	bin/holdfast bench memory
	bin/holdfast bench checkpoints
	$(MAKE) bench-jobs
	$(MAKE) bench-state
	$(MAKE) bench-publish
	$(MAKE) bench-recovery
	$(MAKE) bench-intake
	$(MAKE) bench-count
	$(MAKE) -C clients/python bench

.PHONY: bench-state
bench-state: build-bench ## the figures of state on hosts beside their peers: about four minutes
	bin/holdfast bench path
	bin/holdfast bench map
	bin/holdfast bench cuts
	bin/holdfast bench savepoint

.PHONY: bench-jobs
bench-jobs: build-bench ## 10, 100 and 500 jobs at a time, a record and a checkpoint of each a second: three minutes
	bin/holdfast bench jobs

.PHONY: bench-peers
bench-peers: export PATH := $(CURDIR)/build/peers:$(PATH)
bench-peers: build-bench ## state access beside Redis and commits beside etcd, which Debian's packages bring: about six minutes
	scripts/peers.sh build/peers
	cd integration/bench/etcd && go build -o $(CURDIR)/bin/holdfast-bench-etcd .
	for batch in 16 128 1024; do bin/holdfast bench path --redis --backends filesystem --pebble=false --batch $$batch; done
	bin/holdfast bench commits --etcd

.PHONY: bench-publish
bench-publish: build-bench ## exactly-once output into a real Kafka beside a producer without guarantee: about four minutes
	scripts/bench-kafka.sh publish

.PHONY: bench-recovery
bench-recovery: build-bench ## a job that reads a real Kafka while its operator and leaders are killed: about a minute
	scripts/bench-kafka.sh recovery

.PHONY: bench-intake
bench-intake: build-bench ## reading a real Kafka with each engine and with franz-go: about five minutes
	scripts/bench-kafka.sh intake

.PHONY: figures
figures: ## write the tables of docs/performance.md and README.md from the raw results of scripts/bench-figures.sh
	scripts/figures.py

# Flags of bench-count; `make bench-count COUNT_ARGS='--keys 100000 --records 3000000 --rounds 1'` is one to try.
COUNT_ARGS ?= --keys 100000,1000000,zipf:100000,1 --backends filesystem,rocksdb

.PHONY: bench-count
bench-count: build-bench ## counting a real Kafka by key with checkpoints, beside a map of Go: about ten minutes
	scripts/bench-kafka.sh count $(COUNT_ARGS)

# Flags of bench-clients, as COUNT_ARGS.
CLIENTS_ARGS ?= --records 6000000
.PHONY: bench-clients
bench-clients: build-bench venv-python ## the same counter in Go, Python, Java and TypeScript, and with sources on the nodes: about five minutes
	scripts/bench-clients.sh $(CLIENTS_ARGS)

# Flags of bench-exchange, as COUNT_ARGS.
EXCHANGE_ARGS ?=
.PHONY: bench-exchange
bench-exchange: build-bench ## counting a real Kafka by key where records move between subtasks, beside one chain: about five minutes
	scripts/bench-kafka.sh count --peers chained,exchange $(EXCHANGE_ARGS)
	scripts/bench-kafka.sh slow
	scripts/bench-kafka.sh publish --records 100000 --rounds 1 --rate 20000 --exchanges 2
	scripts/bench-kafka.sh recovery --parallelism 4

# Flags of bench-windows, as COUNT_ARGS. Each peer has more than a minute of records in its measured half from 3,000,000 on.
WINDOWS_ARGS ?= --records 3000000 --rounds 1
.PHONY: bench-windows
bench-windows: build-bench ## windows of a minute and of an hour over a real Kafka, beside the plain count, and a million timers due at once: two minutes
	scripts/bench-kafka.sh count --peers job,minutes,hours $(WINDOWS_ARGS)
	bin/holdfast bench timers --rounds 1

# Flags and groups of bench-nexmark; `make bench-nexmark NEXMARK_ARGS='-rounds 1 -steady 0 go,loop/five/400000'` is one to try.
NEXMARK_ARGS ?=
.PHONY: bench-nexmark
bench-nexmark: ## queries over auction events in JSON in four languages, beside Flink (FLINK_LIB), Quix Streams and Bytewax: hours
	go run ./integration/nexmark $(NEXMARK_ARGS)

.PHONY: bench-postgres-source
bench-postgres-source: postgres ## the reader of the PostgreSQL source beside Debezium's embedded engine: twelve minutes
	integration/debezium/debezium.sh
	go test ./integration/debezium -run='^$$' -bench=. -benchtime=3x -timeout=30m

.PHONY: bench-connectors
bench-connectors: ## PostgreSQL, Parquet, Avro and CSV beside Flink (FLINK_LIB), psql and Quix Streams: ten minutes
	go run ./integration/nexmark $(NEXMARK_ARGS) go,flink,psql/append/1000000 go,flink/upsert/600000 go,flink/parquet/1000000 \
	  go,flink/avro-key,csv/4000000 python,quix/upsert/300000

.PHONY: bench-avro
bench-avro: ## Avro that a Go program decodes itself, beside Flink (FLINK_LIB): three minutes
	go run ./integration/nexmark $(NEXMARK_ARGS) go,flink/avro/4000000/5

.PHONY: bench-backlog
bench-backlog: ## the time of a checkpoint after the output of 86,400 checkpoints has piled up: minutes
	go test ./integration/sinks -run='^$$' -bench=Checkpoint_Backlog -benchtime=1x $(TEST_ARGS)

LARGE_STATE_TURNS ?= holdfast:0.12,flink:0.12,holdfast:1.2,flink:1.2,holdfast:12,flink:12
.PHONY: bench-large-state
bench-large-state: ## recovery, checkpoints and throughput with up to 12 GB of state, beside Flink: 30 minutes, 40 GB of disk
	integration/largestate/run.sh $(LARGE_STATE_TURNS) $(TEST_ARGS)

.PHONY: bench-large
bench-large: build-bench ## rocksdb and Pebble with ten million keys and a cache of an eighth of them: minutes
	bin/holdfast bench path --backends rocksdb --keys 10000000 --cache-mb 40 --batches 50

##@ Check

.PHONY: verify
verify: needs-test check-proto proto-breaking check-alerts lint test-python lint-typescript test-typescript lint-java test-java test-quick-librdkafka lint-packages lint-examples site test-long-pages test-tutorial test-examples model test-compat-rescale sample test ## what CI runs: static checks first, tests last

.PHONY: lint
lint: $(TOOLS)/golangci-lint ## vet, staticcheck and the few others of .golangci.yml; planted bugs still apply, figures match their results, users download few modules
	$(TOOLS)/golangci-lint run ./...
	cd $(LIBRDKAFKA) && CGO_ENABLED=1 $(CURDIR)/$(TOOLS)/golangci-lint run ./...
	git ls-files -z '*.go' | xargs -0 go run ./scripts/statements --
	scripts/planted.sh check
	scripts/figures.py --check
	scripts/modules.sh

.PHONY: lint-typescript
lint-typescript: $(TOOLS)/buf ## types and style of the TypeScript client, and its generated code equals a fresh generation
	$(MAKE) -C clients/typescript lint

.PHONY: lint-java
lint-java: ## warnings and style of the Java client, and its generated code equals a fresh generation
	$(MAKE) -C clients/java lint

.PHONY: lint-examples
lint-examples: ## style and types of the cookbook's Python and TypeScript
	$(MAKE) -C examples lint

.PHONY: check-alerts
check-alerts: $(TOOLS)/promtool ## the alert rules of docs/alerts.yaml, with a healthy and a stuck job
	$(TOOLS)/promtool test rules stateserver/daemon/testdata/alerts_test.yaml

.PHONY: proto
proto: $(PROTO_TOOLS) ## format the protos and generate the Go code
	scripts/proto.sh generate

.PHONY: check-proto
check-proto: $(PROTO_TOOLS) ## buf lint, and the checked-in code equals a fresh generation
	scripts/proto.sh check

.PHONY: proto-breaking
proto-breaking: $(TOOLS)/buf ## compatible with the last release, or with main (PROTO_BASE=revision)
	scripts/proto.sh breaking

.PHONY: pictures
pictures: venv-python ## photograph the console for docs/images: two minutes, with Chromium
	HOLDFAST_TEST_PICTURES=$(CURDIR)/docs/images go test ./integration/e2e/console -run Console_Pictures -count=1

.PHONY: docs
docs: ## write the reference pages of the configuration, the metrics and the connectors, and the dashboard
	go generate ./internal/config
	go test ./stateserver/daemon -run _PageIsThe -count=1 -update
	go generate ./internal/dashboard

.PHONY: site
site: ## the manual with search and API references, into build/site/html; fails on a broken link
	$(MAKE) -C site

.PHONY: serve-site
serve-site: site ## the same, served at localhost:8001
	python3 -m http.server --bind 127.0.0.1 --directory build/site/html 8001

.PHONY: fmt
fmt: fix-fmt ## the same as fix-fmt

.PHONY: fix-fmt
fix-fmt: $(TOOLS)/golangci-lint ## format the Go code
	$(TOOLS)/golangci-lint fmt

.PHONY: fix-lint
fix-lint: $(TOOLS)/golangci-lint ## what the linters can repair themselves
	$(TOOLS)/golangci-lint run --fix ./...
	git ls-files -z '*.go' | xargs -0 go run ./scripts/statements -fix

.PHONY: fix-proto
fix-proto: proto ## the same as proto

-include packaging/packaging.mk

##@ Tools

.PHONY: needs-build needs-test
needs-build needs-test:
	@scripts/needs.sh $(@:needs-%=%)

.PHONY: tools
tools: $(PROTO_TOOLS) $(TOOLS)/golangci-lint ## build the pinned developer tools into build/tools

$(TOOLS)/%: tools/%/go.mod tools/%/go.sum tools/install.sh
	@tools/install.sh $* $@

$(TOOLS)/promtool: scripts/promtool.sh
	@scripts/promtool.sh $@

.PHONY: venv-formats
venv-formats: ## the independent readers and writers of formats, in the cache of tools
	@scripts/formats-python.sh >/dev/null

.PHONY: postgres
postgres: ## PostgreSQL and PgBouncer for the tests, unpacked into build/postgres
	@scripts/postgres.sh >/dev/null

.PHONY: venv-python
venv-python: ## the Python environment of the Python client, build/venv-python
	@$(MAKE) -C clients/python ../../build/venv-python

.PHONY: help
help: ## this list
	@awk -F ':.*## ' '/^##@/ { printf "\n%s\n", substr($$0, 5) } /^[a-z0-9-]+:.*## / { printf "  make %-18s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

# The two commands for a newcomer are `make demo` and `make test`. Everything else is below.
GO       ?= go
BIN      := bin
VERSION  ?= $(shell sed -n 's/^var Version = "\(.*\)"/\1/p' internal/version/version.go 2>/dev/null)
LDFLAGS  := -s -w -X github.com/qmgrd/qmgrd/internal/version.Version=$(VERSION)
BUILD    := CGO_ENABLED=0 $(GO) build -buildvcs=false -trimpath -ldflags '$(LDFLAGS)'
PREFIX   ?= /usr/local
DESTDIR  ?=
UNITDIR  ?= /lib/systemd/system
SHELL    := /bin/bash

# Tests and linters compile as the programs do, so that the dependencies are compiled once.
export CGO_ENABLED ?= 0
# gRPC's debug pages use templates, which make the linker keep every method. Without them, each test of the server links faster.
# The programs are stripped, so the compiler need not write debug information. With a larger heap, it and the linker use less CPU time.
export GOFLAGS := -tags=grpcnotrace -gcflags=all=-dwarf=false '-toolexec=env GOGC=600 GOMEMLIMIT=2GiB' $(shell $(GO) env GOFLAGS) -trimpath

.PHONY: e2e-package e2e-run e2e-security e2e-clients e2e-recovery
.PHONY: crash-core bench-core help help-all lint release-check all build demo demo-console check fmt vet staticcheck tidy bench bench-servers fuzz crash e2e samples bench-java install cross clean

all: build

# Each feature adds its own targets, and appends to E2E_TARGETS, CRASH_TARGETS and BENCH_TARGETS.
include $(wildcard make/*.mk)

MAIN_TARGETS := build|libmqm|install|dist|clean|help-all|demo|demo-console|try|check-changed|lint|test|test-all|race|crash|fuzz|soak|bench|bench-page
list_targets = grep -hE '^($1):.*\#\# ' $(MAKEFILE_LIST) | LC_ALL=C sort -t: -k1,1 | awk -F':.*\#\# ' -f make/help.awk

help: ## list the main targets
	@$(call list_targets,$(MAIN_TARGETS))

help-all: ## list every target
	@$(call list_targets,[a-z0-9-]+)

build: ## build qmgrd, runmqsc and the MQ commands in bin
	@mkdir -p $(BIN)
	$(BUILD) -o $(BIN)/qmgrd ./cmd/qmgrd
	$(BUILD) -o $(BIN)/runmqsc ./cmd/runmqsc
	@if [ "$$($(GO) env GOOS GOARCH)" = "$$($(GO) env GOHOSTOS GOHOSTARCH)" ]; then $(BIN)/qmgrd links $(BIN); fi

# Both run three queue managers on loopback, in a temporary directory.
demo: build ## show the topic tree, NPMCLASS, the system queues, intra-group queuing and aggregation
	@BIN='$(abspath $(BIN))' examples/demo.sh

demo-console: build ## run three queue managers under light traffic with the web console, until Ctrl-C
	@BIN='$(abspath $(BIN))' examples/demo-console.sh

# What must be clean before a commit.
lint: fmt vet staticcheck ## run gofmt, go vet and staticcheck
check: lint tidy race ## lint, then the race and lock checks

fmt: ## check the formatting
	@out=$$(gofmt -l $$(git ls-files '*.go')); [ -z "$$out" ] || { echo "gofmt: $$out" >&2; exit 1; }

vet: ## run go vet
	$(GO) vet ./...

staticcheck: ## run staticcheck
	$(GO) tool staticcheck ./...

tidy: ## check go.mod and go.sum
	$(GO) mod tidy -diff

# qmgrd beside other brokers in one run (docs/bench.md), after the benchmarks inside the process. Peers that are not
# installed are left out and named.
BENCH_PEERS ?= floor,qmgrd,nats,mosquitto,rabbit-quorum
BENCH_WORK  ?= W1,W2,W3,W4,W5,W8
BENCH_FLAGS ?= -d 1s -reps 3 -big 1000000
bench: bench-core $(BENCH_TARGETS) ## run every benchmark beside its peer
bench-core: build bench-servers ## measure puts, gets and publications beside other brokers
	$(GO) test -run '^$$' -bench . -benchmem ./internal/... ./mq
	cd bench && $(GO) build -buildvcs=false -o ../$(BIN)/bench .
	cd bench && ../$(BIN)/bench -servers ../$(BIN)/servers -qmgrd ../$(BIN)/qmgrd -peers $(BENCH_PEERS) \
	  -work $(BENCH_WORK) -json ../$(BIN)/bench.json $(BENCH_FLAGS)

# The peer that the Go module proxy has. The others: bench/README.md.
bench-servers:
	@mkdir -p $(BIN)/servers
	@[ -x $(BIN)/servers/nats-server ] || GOBIN='$(CURDIR)/$(BIN)/servers' $(GO) install github.com/nats-io/nats-server/v2@v2.15.2

# The crash tests (docs/internals/testing.md). The same code runs a share in `make test-all`, the full counts in `make crash`,
# and far more in `make release-check`. QMGRD_SEED repeats a run, and QMGRD_SCALE is a percentage of the budget.
PROOF := $(GO) test -count 1 -v ./internal/tests/crashtest

# FUZZ_BUDGET is in seconds, for all targets together.
FUZZ_BUDGET ?= 440
fuzz: ## fuzz every parser with random input (FUZZ_BUDGET seconds)
	GO=$(GO) testdata/crash/fuzz.sh $(FUZZ_BUDGET)

# CRASH_SEED repeats the rounds of kill -9 through the programs.
crash: crash-core $(CRASH_TARGETS) ## run the long kill and power-loss loops
crash-core: build ## kill one queue manager, cut its power and damage its files
	QMGRD_BUDGET=crash $(PROOF) -timeout 90m -skip '^TestSpace'
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -v -run 'TestMemoryOf' ./internal/qmgr
	QMGRD_BUDGET=crash QMGRD_CRASH_SEED=$(CRASH_SEED) \
	  $(GO) test -count 1 -timeout 60m -v -run 'TestCrash' ./cmd/qmgrd

# Days: T-KILL 10,000 loops, T-POWER all sequences and 2,000,000 images, 80 hours of fuzzing.
release-check: build ## run the crash tests and fuzzers for days
	QMGRD_BUDGET=release $(PROOF) -timeout 96h
	QMGRD_BUDGET=release $(GO) test -count 1 -timeout 12h -v -run 'TestCrash' ./cmd/qmgrd
	QMGRD_BUDGET=release $(GO) test -count 1 -timeout 12h ./internal/store/... ./internal/qmgr/...
	GO=$(GO) testdata/crash/fuzz.sh 288000

# The vendor's unchanged Java clients (docs/java-clients.md).
E2E_CORE := e2e-run e2e-clients e2e-recovery e2e-security
e2e: $(E2E_CORE) $(E2E_TARGETS) ## test with IBM's Java clients (E2E_CLIENTS=all adds the other versions)
$(E2E_CORE) $(E2E_TARGETS): export E2E_BUILT = 1
$(E2E_CORE) $(E2E_TARGETS): export E2E_BIN = $(abspath $(BIN))
$(E2E_CORE) $(E2E_TARGETS): build e2e-package
$(E2E_CORE) e2e-package: e2e-%:
	e2e/$*

# The vendor's public sample programs, from jars that you have built: SAMPLES_JMS and SAMPLES_JAVA (docs/java-clients.md).
samples: ## run IBM's sample programs from jars that you have built
	e2e/samples

# JMS producers and consumers beside Apache Artemis in one run (docs/java-clients.md).
bench-java: ## measure JMS beside Apache Artemis
	e2e/bench

# Static builds of every platform we ship; the developers' laptops, and a platform of 32 bits, compiled and vetted.
cross: ## compile for the other platforms
	@mkdir -p dist
	GOOS=linux GOARCH=amd64 $(BUILD) -o dist/linux-amd64/ ./cmd/...
	GOOS=linux GOARCH=arm64 $(BUILD) -o dist/linux-arm64/ ./cmd/...
	GOOS=darwin GOARCH=arm64 $(BUILD) -o dist/darwin-arm64/ ./cmd/...
	GOOS=darwin GOARCH=arm64 $(GO) vet ./...
	GOOS=linux GOARCH=386 $(GO) vet ./...

install: build ## install the programs and the systemd unit
	install -D -m 0755 $(BIN)/qmgrd $(DESTDIR)$(PREFIX)/bin/qmgrd
	install -D -m 0755 $(BIN)/runmqsc $(DESTDIR)$(PREFIX)/bin/runmqsc
	sed 's#@PREFIX@#$(PREFIX)#' packaging/systemd/qmgrd@.service | \
	  install -D -m 0644 /dev/stdin $(DESTDIR)$(UNITDIR)/qmgrd@.service
	install -D -m 0644 packaging/systemd/qmgrd.sysusers $(DESTDIR)/usr/lib/sysusers.d/qmgrd.conf
	install -D -m 0644 LICENSE $(DESTDIR)$(PREFIX)/share/doc/qmgrd/LICENSE

clean: ## remove build output
	rm -rf $(BIN) dist

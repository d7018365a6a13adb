.PHONY: bench-page bench-page-build bench-parts

BENCH_SERVERS    ?= $(BIN)/servers
BENCH_PAGE       ?= docs/bench.md
BENCH_SECTIONS   ?= rates,parts,distance,disk,selectors,scaling,commands
BENCH_PAGE_FLAGS ?= -d 3s -reps 5
BENCH_PARTS      ?= all

bench-page: bench-page-build ## measure the rows of the performance page beside the peers, and update docs/bench.md
	$(BIN)/bench -servers '$(BENCH_SERVERS)' -qmgrd $(BIN)/qmgrd -jms e2e/java/load/target -source . \
	  -page '$(BENCH_PAGE)' -sections $(BENCH_SECTIONS) -json $(BIN)/bench-page.json $(BENCH_PAGE_FLAGS)

# Here the sections only choose the Java programs that bench-page-build builds.
bench-parts: BENCH_SECTIONS = $(if $(findstring all,$(BENCH_PARTS))$(findstring aggregation,$(BENCH_PARTS)),parts,$(if $(findstring jms,$(BENCH_PARTS)),selectors))
bench-parts: bench-page-build ## measure retained topics, NPMCLASS(HIGH), hierarchies, intra-group queuing and aggregation
	$(BIN)/bench -servers '$(BENCH_SERVERS)' -qmgrd $(BIN)/qmgrd -jms e2e/java/load/target -source . -parts $(BENCH_PARTS) $(BENCH_PARTS_FLAGS)

bench-page-build: build
	@[ -x '$(BENCH_SERVERS)/nats-server' ] || GOBIN='$(abspath $(BENCH_SERVERS))' $(GO) install github.com/nats-io/nats-server/v2@v2.15.2
	$(if $(findstring rates,$(BENCH_SECTIONS))$(findstring parts,$(BENCH_SECTIONS))$(findstring selectors,$(BENCH_SECTIONS)),e2e/package -P bench -pl load -am)
	$(if $(findstring parts,$(BENCH_SECTIONS)),cd bench/camel && mvn -q -B -ntp package)
	cd bench && $(GO) build -buildvcs=false -o '$(abspath $(BIN))/bench' .

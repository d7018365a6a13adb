.PHONY: bench-page bench-page-build

# BENCH_BASELINE is an earlier qmgrd program, with its runmqsc beside it.
BENCH_BASELINE   ?=
BENCH_SERVERS    ?= $(BIN)/servers
BENCH_PAGE       ?= docs/bench.md
BENCH_PAGE_FLAGS ?= -d 300ms -reps 3

bench-page: bench-page-build ## measure sizes, TLS, clients and JMS beside the peers; update docs/bench.md
	$(BIN)/bench -servers '$(BENCH_SERVERS)' -qmgrd $(BIN)/qmgrd -baseline '$(BENCH_BASELINE)' -jms e2e/java/load/target \
	  -page '$(BENCH_PAGE)' -json $(BIN)/bench-page.json $(BENCH_PAGE_FLAGS)

bench-page-build: build
	@[ -x '$(BENCH_SERVERS)/nats-server' ] || GOBIN='$(abspath $(BENCH_SERVERS))' $(GO) install github.com/nats-io/nats-server/v2@v2.15.2
	e2e/package -P bench -pl load -am
	cd bench && $(GO) build -buildvcs=false -o '$(abspath $(BIN))/bench' .

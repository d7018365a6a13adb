.PHONY: e2e-amqp bench-amqp crash-amqp
CRASH_TARGETS += crash-amqp
BENCH_TARGETS += bench-amqp
E2E_TARGETS += e2e-amqp

e2e-amqp: ## test AMQP clients, the example programs and the bridge
	GO=$(GO) e2e/amqp/run

crash-amqp: ## kill a transacted AMQP mover and its queue manager 100 times each
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -v -run TestATransactedMoverSurvivesKills ./internal/tests/testnet/amqpclients

# bench-core measures the memory of idle connections. Artemis is left out unless it is in BENCH_SERVERS (bench/README.md).
bench-amqp: build ## measure durable and transacted messages over AMQP beside Apache Artemis
	cd bench && $(GO) build -buildvcs=false -o ../$(BIN)/bench .
	$(BIN)/bench -servers '$(BENCH_SERVERS)' -qmgrd $(BIN)/qmgrd -peers qmgrd-amqp,artemis-nio -work persistent-many,amqp-transacted $(BENCH_FLAGS)

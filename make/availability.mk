.PHONY: demo-ha crash-ha e2e-ha bench-ha
CRASH_TARGETS += crash-ha
E2E_TARGETS += e2e-ha

demo-ha: build ## replicate a queue manager, destroy its active instance under load and count the messages
	@BIN='$(CURDIR)/$(BIN)' examples/demo-ha.sh

crash-ha: ## destroy the active instance of a replicated queue manager 30 times under load
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -run TestNothingIsLostWithTheActiveDisk ./internal/tests/testnet/replicated

bench-ha: build bench-servers ## measure a replicated queue manager beside NATS and RabbitMQ, and time its failover
	cd bench && $(GO) build -buildvcs=false -o ../$(BIN)/bench .
	$(BIN)/bench -servers $(BIN)/servers -qmgrd $(BIN)/qmgrd -peers qmgrd-ha,nats-cluster,rabbit-cluster -work W2,W3 -size 2048 -d 3s
	$(BIN)/bench -qmgrd $(BIN)/qmgrd -peers qmgrd-ha -work failover -reps 1

e2e-ha:
	e2e/nativeha

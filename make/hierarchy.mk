.PHONY: demo-network crash-hierarchy bench-hierarchy e2e-hierarchy
CRASH_TARGETS += crash-hierarchy
BENCH_TARGETS += bench-hierarchy
E2E_TARGETS += e2e-hierarchy

demo-network: build ## connect three queue managers, kill one and count the messages
	@BIN='$(CURDIR)/$(BIN)' examples/demo-network.sh

crash-hierarchy: ## kill and partition hierarchies, and replay retained publications through restarts and restores
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -v -run 'TestSevenManagers|TestNetworkChanges|TestLongBacklog|TestRetainedPublications' ./internal/network/distpub ./internal/tests/testnet/mixed

bench-hierarchy: ## measure the exchange of proxy subscriptions
	$(GO) test -run '^$$' -bench ProxySubscriptions -benchtime 1x ./internal/network/distpub

e2e-hierarchy:
	e2e/hierarchy

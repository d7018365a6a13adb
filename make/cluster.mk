.PHONY: demo-cluster crash-cluster bench-cluster e2e-cluster
CRASH_TARGETS += crash-cluster
BENCH_TARGETS += bench-cluster
E2E_TARGETS += e2e-cluster

demo-cluster: build ## balance messages over a cluster, kill a member and count the messages
	@BIN='$(CURDIR)/$(BIN)' examples/demo-cluster.sh

crash-cluster: ## kill cluster members 200 times, and move clients under load
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -run TestFiftyMembers ./internal/network/cluster/repos
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -run TestMovesFailNoCall ./internal/tests/testnet/clusters
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -run TestFullRepositoriesRejoin ./internal/tests/testnet/sim
	QMGRD_BUDGET=crash e2e/cluster

bench-cluster: ## measure cluster routing and joining
	$(GO) test -run '^$$' -bench . -benchtime 1x ./internal/tests/testnet/clusters

e2e-cluster:
	e2e/cluster

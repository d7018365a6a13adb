.PHONY: crash-admin crash-mixed crash-sim crash-network-view
CRASH_TARGETS += crash-admin crash-mixed crash-sim crash-network-view

SIM_FROM ?= 0
SIM_COUNT ?= 500

crash-sim: ## run SIM_COUNT generated histories of a network in virtual time, from seed SIM_FROM
	SIM_FROM=$(SIM_FROM) SIM_COUNT=$(SIM_COUNT) $(GO) test -vet=off -count 1 -timeout $$((1800 + 20 * $(SIM_COUNT)))s -v \
		-run TestGeneratedHistories ./internal/tests/testnet/sim

crash-network-view: ## view 500 simulated networks, each with one lasting fault
	$(GO) test -vet=off -count 1 -timeout 60m -run TestEveryViewShowsALastingFault ./internal/tests/testnet/operations -networks 500

crash-admin: ## balance real clients in a changing uniform cluster, for 200 rounds
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 60m ./internal/tests/testnet/administration

crash-mixed: ## run the last release beside this one, and open every release's data
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m ./internal/tests/testnet/mixed

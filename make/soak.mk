.PHONY: soak

SOAK_TIME ?= 30m

soak: ## run channels, a cluster, a queue-sharing group and flows under kill -9 for SOAK_TIME (30m)
	QMGRD_SOAK_TIME='$(SOAK_TIME)' $(GO) test -count 1 -timeout 0 -v ./internal/tests/testnet/soak

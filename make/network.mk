.PHONY: crash-admin crash-mixed
CRASH_TARGETS += crash-admin crash-mixed

crash-admin: ## change and repair 200 networks at random, under numbered traffic
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 60m -parallel 16 ./internal/testnet/administration

crash-mixed: ## connect each earlier release to this one, and upgrade it
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m ./internal/testnet/mixed

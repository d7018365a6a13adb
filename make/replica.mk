.PHONY: crash-replica
CRASH_TARGETS += crash-replica

crash-replica: ## 500 random faults in a group of three instances; power cuts, damaged files, partitions and an 800 MB commit
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 60m -run Crash ./internal/ha/replica
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -run LargeUnitOfWork ./internal/ha/replica

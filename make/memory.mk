.PHONY: crash-memory bench-memory
CRASH_TARGETS += crash-memory
BENCH_TARGETS += bench-memory

crash-memory: ## fill a memory limit in every way, also that of a replicated queue manager and of a group's member
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 60m -v ./internal/tests/testnet/memorylimit

bench-memory: ## measure what fits in a memory limit of 256 MiB, and the speed near it
	$(GO) test -run '^$$' -bench Cost -benchtime 1x -timeout 30m ./internal/tests/testnet/memorylimit -limit 256
	$(GO) test -run '^$$' -bench NearTheAlarm -benchtime 3s ./internal/tests/testnet/memorylimit -limit 256

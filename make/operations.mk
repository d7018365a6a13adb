.PHONY: crash-backup crash-diff bench-metrics
CRASH_TARGETS += crash-backup crash-diff
BENCH_TARGETS += bench-metrics

crash-backup: ## restore many backups taken under transactional load
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -v -run 'UnderLoad|AlwaysRestores' ./internal/tests/testnet/operations

crash-diff: ## compare qmgrd diff with the effect of 100 generated scripts
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m ./internal/admin/diff

bench-metrics: ## time a scrape of 50,000 queues
	$(GO) test -run '^$$' -bench Scrape -benchmem ./internal/tests/testnet/operations

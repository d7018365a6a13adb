.PHONY: crash-backup crash-diff crash-apply bench-metrics bench-switch
CRASH_TARGETS += crash-backup crash-diff crash-apply
BENCH_TARGETS += bench-metrics bench-switch

crash-backup: ## restore many backups taken under transactional load
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -v -run 'UnderLoad|AlwaysRestores' ./internal/tests/testnet/operations

crash-diff: ## compare qmgrd diff with the effect of 100 generated scripts
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m ./internal/admin/diff

crash-apply: ## apply and undo 300 random changes under counted traffic, switch subscriptions over changing retained values, and kill switches
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 60m -v -run 'ChangesUnderTraffic|ChangeUnderTraffic.|KillDuringASwitch' ./internal/admin/apply

bench-switch: ## measure how long puts wait while an apply replaces 10,000 subscriptions, and beside opens that are stuck
	$(GO) test -run '^$$' -bench 'Switch|StuckOpen' -benchtime 5x ./internal/admin/apply

bench-metrics: ## time a scrape of 50,000 queues
	$(GO) test -run '^$$' -bench Scrape -benchmem ./internal/tests/testnet/operations

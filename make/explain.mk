.PHONY: crash-explain
CRASH_TARGETS += crash-explain

crash-explain: ## compare qmgrd explain with real puts in 1,000 generated configurations
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -run TestExplainPredicts ./internal/admin/diagnosis/explain

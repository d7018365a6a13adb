.PHONY: crash-fast-paths crash-topics bench-topic-view
CRASH_TARGETS += crash-topics crash-fast-paths
BENCH_TARGETS += bench-topic-view

crash-topics: ## add ten million topics under a 256 MiB memory limit; compare qmgrd topics with a plain walk
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 60m -v -run Topics ./internal/base/memory/membudget
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -run 'PlainWalk|WhatItsRowCounts|UnderTraffic' ./internal/admin/diagnosis/branches

bench-topic-view: ## time qmgrd topics on a million topics, and its longest hold of the tree's lock
	$(GO) test -run '^$$' -bench SurveyMillion -benchtime 5x ./internal/pubsub

crash-fast-paths: ## compare 300 random histories of publications with FastPaths=NO
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -run '^TestFastPathsOfTopics' ./internal/qmgr

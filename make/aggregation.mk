.PHONY: demo-aggregation crash-aggregation bench-aggregation bench-deploy bench-workspace e2e-aggregation
CRASH_TARGETS += crash-aggregation
BENCH_TARGETS += bench-aggregation
E2E_TARGETS += e2e-aggregation

# Open aggregations in the scale benchmark. The target is stated for 1000000, which takes several minutes.
AGGREGATIONS ?= 100000

demo-aggregation: build ## aggregate a four-leg booking, with a timeout, a late reply and a kill -9
	@PATH='$(abspath $(BIN))':"$$PATH" examples/aggregation/demo.sh

crash-aggregation: ## kill aggregating flows 500 times and those with HTTP legs 20 times, and redeploy the booking flows 50 times and a workspace of 200 flows 10 times
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 60m ./internal/flow

bench-aggregation: ## measure flows with many open aggregations, and with large messages
	QMGRD_AGGREGATIONS=$(AGGREGATIONS) $(GO) test -run '^$$' -bench . -benchtime 1x -timeout 60m ./internal/flow
	$(GO) test -run '^$$' -bench . ./internal/flow/aggr

bench-deploy: ## measure the pause of a deployment, and the rate of bookings beside the previous release
	$(GO) test -run '^$$' -bench 'Deployment|Bookings' -benchtime 1x ./internal/flow

bench-workspace: ## measure the start of 200 flows on a shared library, and ten times the flows, nodes and ESQL
	$(GO) test -run '^$$' -bench 'Workspace|Tenfold' -benchtime 1x -timeout 30m ./internal/flow

e2e-aggregation:
	e2e/aggregation

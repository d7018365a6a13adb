.PHONY: typecheck e2e-console crash-console bench-console
CRASH_TARGETS += crash-console
BENCH_TARGETS += bench-console

typecheck: ## check the types of the web console, its tests and the examples (needs Node.js, mypy and Qpid Proton)
	e2e/console/run typecheck
	e2e/amqp/typecheck
	e2e/mqi/typecheck

e2e-console: build ## test the web console and MQTT.js in headless Chromium
	GO=$(GO) BIN='$(CURDIR)/$(BIN)' e2e/console/run

crash-console: ## page through a million topics and search a million messages in the web console
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -v -run TestConsoleSearchBlocksNoGetter ./internal/server/web
	GO=$(GO) QMGRD_BUDGET=crash e2e/console/run paging

bench-console: build ## compare throughput with and without an open console
	BIN='$(CURDIR)/$(BIN)' e2e/console/run bench

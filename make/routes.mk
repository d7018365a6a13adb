.PHONY: e2e-routes crash-routes
E2E_TARGETS += e2e-routes
CRASH_TARGETS += crash-routes

e2e-routes: ## test routes, read-ahead and compression with IBM's JMS client
	GO=$(GO) e2e/routes

crash-routes: ## send 500 generated messages by all routes, and run the Java suites with read-ahead and asynchronous puts
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -run 'TestRoutesThrough|TestRoutesOfHigh|TestRoutesToASlow|TestRoutesBetweenReleases' ./internal/tests/testnet/routes
	GO=$(GO) QMGRD_BUDGET=crash e2e/routes

.PHONY: e2e-fixtures
E2E_TARGETS += e2e-fixtures

e2e-fixtures: build ## run the test fixtures for Spring Boot, pytest and Node.js in examples/testing
	GO=$(GO) E2E_BIN='$(abspath $(BIN))' e2e/fixtures

.PHONY: demo-recovery crash-recovery bench-recovery
CRASH_TARGETS += crash-recovery

demo-recovery: build ## switch between two regions, lose one and get its stranded messages back
	@BIN='$(CURDIR)/$(BIN)' examples/demo-recovery.sh

crash-recovery: export QMGRD_BUDGET = crash
crash-recovery: build $(BIN)/hosts.test ## faults, planned and forced switches between two regions, under counted traffic (needs root)
	$(HOSTS) -test.timeout 30m -test.run Regions
	BIN='$(abspath $(BIN))' $(GO) test -count 1 -timeout 30m -v -run '^TestRecovery' ./internal/tests/testnet/programs
	$(GO) test -count 1 -timeout 30m -v -run '^TestSpace' ./internal/ha/recovery

bench-recovery: build $(BIN)/hosts.test e2e-package ## measure the lag of a copy over 40 ms, and time a JMS client in a switch (needs root)
	$(HOSTS) -test.run '^$$' -test.bench Regions -test.benchtime 1x

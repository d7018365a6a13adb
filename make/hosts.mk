.PHONY: test-hosts crash-hosts bench-hosts bench-ha-limits $(BIN)/hosts.test
CRASH_TARGETS += crash-hosts

# These need root, nftables, vde-switch and vde-wirefilter.
HOSTS = cd internal/tests/testnet/hosts && PATH=$$PATH:/usr/sbin QMGRD_HOSTS='$(abspath $(BIN))' '$(abspath $(BIN))/hosts.test' -test.v

$(BIN)/hosts.test:
	$(GO) test -vet=off -c -o $@ ./internal/tests/testnet/hosts

test-hosts: build $(BIN)/hosts.test ## partition, freeze and power off the hosts of a replicated queue manager (needs root)
	$(HOSTS) -test.timeout 20m -test.run EachFault

crash-hosts: export QMGRD_BUDGET = crash
crash-hosts: build $(BIN)/hosts.test ## 100 such faults at random, under counted traffic (needs root)
	$(HOSTS) -test.timeout 90m -test.run 'RandomFaults|HalfFullDisk'

bench-hosts: build $(BIN)/hosts.test e2e-package ## time a JMS client after the active host vanishes (needs root)
	$(HOSTS) -test.run '^$$' -test.bench JMSFailover -test.benchtime 3x

bench-ha-limits: ## time a start with 2 GB queued, and commits beside a 600 MB unit of work
	$(GO) test -vet=off -timeout 60m -run '^$$' -bench 'ColdStart|HugeUnitOfWork' -benchtime 1x ./internal/tests/testnet/replicated

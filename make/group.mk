.PHONY: demo-qsg crash-qsg crash-sim-groups crash-igq crash-igq-mutations bench-qsg e2e-qsg
CRASH_TARGETS += crash-qsg crash-sim-groups crash-igq crash-igq-mutations
BENCH_TARGETS += bench-qsg
E2E_TARGETS += e2e-qsg

demo-qsg: build ## run a queue-sharing group of three, kill a member and count the messages
	@BIN='$(CURDIR)/$(BIN)' examples/demo-qsg.sh

crash-qsg: ## check 100 histories of a group under kill, pause, partition, a full disk and a damaged copy
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 40m -v -run TestHistories ./internal/network/group
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -run TestSharedQueues/large ./internal/network/group
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -v -run 'TestLargeUnit|TestFillingDisk|TestDeepQueue' ./internal/network/group

crash-sim-groups: ## run SIM_COUNT generated histories of a group in virtual time, with and without direct delivery, from seed SIM_FROM
	SIM_FROM=$(SIM_FROM) SIM_COUNT=$(SIM_COUNT) $(GO) test -vet=off -count 1 -timeout $$((600 + 10 * $(SIM_COUNT)))s -v \
		-run TestGroupHistories ./internal/tests/testnet/sim

crash-igq: ## count 100,000 intra-group messages through 50 kills and pauses and five losses of quorum
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 40m -v -run TestCountedMessages ./internal/network/group

crash-igq-mutations: ## check that a test fails without each safeguard of direct delivery
	GO=$(GO) testdata/crash/direct-mutations.sh

# Adds 5 ms to every sync.
SLOW_SYNC = strace -f -qq --seccomp-bpf -o /dev/null -e trace=fsync,fdatasync -e inject=fsync,fdatasync:delay_exit=5000

bench-qsg: build ## measure shared queues beside bare etcd and a RabbitMQ quorum queue
	$(GO) test -run '^$$' -bench . -benchtime 1x ./internal/network/group
	$(GO) test -run '^$$' -bench IGQLatency -benchtime 1x -exec '$(SLOW_SYNC)' ./internal/network/group
	cd bench && $(GO) build -buildvcs=false -o ../$(BIN)/bench .
	$(BIN)/bench -qmgrd $(BIN)/qmgrd -peers qmgrd-group,qmgrd-batched,rabbit-cluster -work W3 -reps 1

e2e-qsg:
	e2e/group
	e2e/shared-queues

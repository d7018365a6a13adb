.PHONY: crash-channels bench-channels
CRASH_TARGETS += crash-channels
BENCH_TARGETS += bench-channels

crash-channels: ## kill a channel's ends or link 1,100 times, and send 100 MB messages
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -v -run 'Kill|LargeMessages|QuiescedReceiver' ./internal/tests/testnet/channels

bench-channels: build ## measure a message channel beside a RabbitMQ shovel, on loopback and over 30 ms
	cd bench && $(GO) build -buildvcs=false -o ../$(BIN)/bench .
	$(BIN)/bench -qmgrd $(BIN)/qmgrd -peers qmgrd,rabbit-quorum -work channel,idle-channels -reps 1
	$(BIN)/bench -qmgrd $(BIN)/qmgrd -peers qmgrd,rabbit-quorum -work channel -round-trip 30ms -size 1500 -reps 1

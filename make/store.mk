.PHONY: crash-store crash-space crash-spill
CRASH_TARGETS += crash-store crash-space crash-spill

MOUNTS_AS_ROOT = QMGRD_REQUIRE_MOUNTS=$$([ $$(id -u) != 0 ] || echo 1)

crash-space: ## fill and drain small disks in 200 random histories; as root also on ext4, XFS and btrfs
	QMGRD_BUDGET=crash $(MOUNTS_AS_ROOT) $(GO) test -count 1 -timeout 60m -v -run '^TestSpace' ./internal/tests/crashtest

crash-store: ## cut the power at every write of the store; load 800 MB against a 256 MiB memory limit
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 60m -run 'Crash|Error|Batch|ChangedByte|OneBit|LackOfDescriptors' ./internal/store
	QMGRD_BUDGET=crash $(GO) test -count 1 -timeout 30m -v -skip Topics ./internal/base/memory/membudget

# The test that is left out needs more messages in memory than its disk has space for.
crash-spill: ## repeat the power-loss, I/O error and full-disk tests with every nonpersistent message spilled
	QMGRD_BUDGET=crash QMGRD_SPILL=all $(MOUNTS_AS_ROOT) $(GO) test -count 1 -timeout 120m -v -skip AlterToHigh \
	  -run '^Test(PowerSequences|PowerRandom|IOError|DiskFull|FullToTheLastBlock|Space)' ./internal/tests/crashtest

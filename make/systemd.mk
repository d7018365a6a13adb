.PHONY: test-systemd test-nfs

test-systemd: DIST_ARCHS = amd64
test-systemd: dist ## test the package and the image under systemd and Docker in QEMU (needs root; PARTS selects)
	packaging/hosttest/run $(PARTS)

test-nfs: $(if $(HOST_BIN),,build) ## test a multi-instance queue manager on NFSv4.1 in QEMU (needs root; HOST_BIN has built programs)
	HOST_BIN='$(or $(HOST_BIN),$(BIN))' packaging/hosttest/run nfs

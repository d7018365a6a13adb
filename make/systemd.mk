.PHONY: test-systemd

test-systemd: DIST_ARCHS = amd64
test-systemd: dist ## test the package and the image under systemd and Docker in QEMU (needs root; PARTS selects)
	packaging/hosttest/run $(PARTS)

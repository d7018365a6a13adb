.PHONY: dist verify-dist verify-arm64 manifests
DIST_ARCHS        ?= amd64 arm64
DIST_SYSTEMS      ?= linux darwin
SOURCE_DATE_EPOCH ?= $(shell git log -1 --format=%ct 2>/dev/null || date +%s)

dist: build ## build .deb, .rpm, OCI images and archives in dist/ (DIST_ARCHS, DIST_SYSTEMS)
	rm -f dist/*.deb dist/*.rpm dist/*.oci.tar dist/*.tar.gz
	for os in $(sort linux $(DIST_SYSTEMS)); do for arch in $(DIST_ARCHS); do \
	  GOOS=$$os GOARCH=$$arch $(BUILD) -o dist/$$os-$$arch/ ./cmd/qmgrd ./cmd/runmqsc || exit; done; done
	GO=$(GO) SYSTEMS='$(sort linux $(DIST_SYSTEMS))' packaging/notices $(DIST_ARCHS) >dist/THIRD-PARTY-NOTICES
	$(GO) -C packaging/dist run . -bin '$(abspath $(BIN))' -version '$(VERSION)' -time $(SOURCE_DATE_EPOCH) -systems '$(DIST_SYSTEMS)' $(DIST_ARCHS)
	cd dist && sha256sum *.deb *.rpm *.oci.tar *.tar.gz >SHA256SUMS

verify-dist: DIST_ARCHS = $(shell $(GO) env GOARCH)
verify-dist: DIST_SYSTEMS = linux
verify-dist: dist ## run the quick start from the .deb, the .rpm, the image and go install (needs root)
	$(GO) -C packaging/dist test .
	$(GO) -C packaging/manifests test .
	packaging/verify-rpm
	GO=$(GO) packaging/verify

manifests: ## render examples/kubernetes from the Helm chart
	packaging/helm/render-examples examples/kubernetes

verify-arm64: ## run the quick start with the arm64 programs under qemu-user
	GOOS=linux GOARCH=arm64 $(BUILD) -o dist/linux-arm64/ ./cmd/qmgrd ./cmd/runmqsc
	packaging/verify-arm64

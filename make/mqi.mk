# Users of the C library: its demo, the tests with language bindings, and its packages.
.PHONY: demo-mqi e2e-mqi lint-c dist-mqi verify-dist-mqi

demo-mqi: build libmqm ## pass messages between a C, a COBOL and a Python program
	@PATH='$(abspath $(BIN))':"$$PATH" MQM='$(abspath $(MQM_DIR))' examples/mqi/demo.sh

e2e-mqi: build ## test libmqm's headers, and the bindings for COBOL, Python, Node.js, Go and Rust
	GO=$(GO) E2E_BIN='$(abspath $(BIN))' MQM_DIR='$(MQM_DIR)' e2e/mqi/run

# $(call have,TOOL) is a shell condition. Under REQUIRE_MQI=1 it holds, so that a missing tool is an error.
have = command -v $1 >/dev/null || [ "$$REQUIRE_MQI" = 1 ] || ! echo 'lint-c: SKIPPED, $1 is not installed'

lint: lint-c
lint-c: ## check the C code with clang-format and cppcheck
	@if $(call have,clang-format); then clang-format --dry-run --Werror $$(git ls-files '*.[ch]'); fi
	@if $(call have,cppcheck); then cppcheck --quiet --error-exitcode=1 --inline-suppr --library=posix --platform=unix64 \
	  --enable=warning,portability,performance $$(git ls-files '*.c'); fi

# Zig's C compiler builds for every architecture and C library, and for an older glibc than the machine has.
ZIG ?= zig
dist-mqi: ## build libmqm's .deb, .rpm and archives for glibc and musl in dist/mqi (DIST_ARCHS; needs Zig)
	@$(ZIG) version >/dev/null || { echo 'dist-mqi: install Zig, or set ZIG to its command' >&2; exit 1; }
	rm -rf dist/mqi
	for arch in $(DIST_ARCHS); do for libc in glibc:gnu.2.28 musl:musl; do \
	  cpu=$${arch/amd64/x86_64}; \
	  $(MAKE) -s libmqm GOARCH=$$arch MQM_DIR=dist/mqi/$$arch-$${libc%:*} \
	    CC="$(ZIG) cc -s -target $${cpu/arm64/aarch64}-linux-$${libc#*:}" || exit; \
	done; done
	GO=$(GO) PROGRAMS=qmgrd-mqi packaging/notices $(DIST_ARCHS) >dist/mqi/THIRD-PARTY-NOTICES
	$(GO) -C packaging/dist run . -mqi -out '$(abspath dist/mqi)' -version '$(VERSION)' -time $(SOURCE_DATE_EPOCH) $(DIST_ARCHS)
	cd dist/mqi && sha256sum *.deb *.rpm *.tar.gz >SHA256SUMS

verify-dist-mqi: build dist-mqi ## run programs with libmqm's installed .deb, with musl, and on arm64 under qemu-user (needs root)
	BIN='$(abspath $(BIN))' ZIG='$(ZIG)' packaging/verify-mqi

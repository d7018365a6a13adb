# The C library and its agent. Nothing else needs a C compiler. CC and GOARCH choose the platform.
.PHONY: libmqm libmqm-headers libmqm-agent test-libmqm

MQM_DIR ?= $(BIN)/mqm
CFLAGS  ?= -O2

MQM_LIBRARIES := libmqm libmqm_r libmqic libmqic_r libmqmcb libmqicb
MQM_TARGETS   := $(addprefix library-,$(MQM_LIBRARIES))
.PHONY: $(MQM_TARGETS)

libmqm: libmqm-agent $(MQM_TARGETS) ## build the C library, its agent, headers and copybooks in bin/mqm

libmqm-headers:
	GOOS= GOARCH= $(GO) run ./internal/client/libmqm/gen -inc '$(MQM_DIR)/inc'
	@mkdir -p '$(MQM_DIR)/lib'
	@echo 'The libraries are in ../lib64. The MQSeries module for Perl requires this directory.' >'$(MQM_DIR)/lib/README.qmgrd'

libmqm-agent:
	GOOS=linux GOARCH=$(GOARCH) $(BUILD) -o '$(MQM_DIR)/lib64/qmgrd-mqi' ./cmd/qmgrd-mqi

# nodelete: the fork handlers and callback threads outlive dlclose. now: no symbol is resolved between clone and exec.
$(MQM_TARGETS): library-%: libmqm-headers
	@mkdir -p '$(MQM_DIR)/lib64'
	$(CC) -std=c23 -D_GNU_SOURCE -Wall -Wextra -Werror -fPIC -fstack-protector-strong $(CFLAGS) -I'$(MQM_DIR)/inc' \
	  $(if $(filter libmqic%,$*),-DCLIENT_ONLY) $(if $(filter %cb,$*),-DCOBOL) -shared -pthread -o '$(MQM_DIR)/lib64/$*.new' \
	  -Wl,-soname,$*.so,-z,nodelete,-z,now,-z,relro,--version-script,libmqm/src/exports.map libmqm/src/*.c -ldl
	@mv '$(MQM_DIR)/lib64/$*.new' '$(MQM_DIR)/lib64/$*.so'

# The tests build their own copy of the library, with AddressSanitizer.
test-libmqm: ## test the C library with C programs
	@command -v $(firstword $(CC)) >/dev/null || echo 'libmqm tests: SKIPPED, there is no C compiler (REQUIRE_MQI=1 makes this an error)'
	CC='$(CC)' $(SEEDED) $(GOTEST) -count 1 ./libmqm/test

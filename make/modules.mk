# The tools that are Go modules of their own, so that their dependencies stay out of the product's go.mod.
.PHONY: download-modules test-modules lint-modules
MODULES := bench packaging/dist packaging/manifests

# $(call in_modules,COMMAND) runs a command in every module, and fails if it failed in any.
in_modules = status=0; for module in $(MODULES); do (cd $$module && $1) || status=1; done; exit $$status

download-modules:
	$(call in_modules,$(GO) mod download)

test-modules: ## build and test the benchmark and packaging tools
	$(call in_modules,$(GO) test -vet=off ./...)

lint-modules: ## run go vet and staticcheck on the benchmark and packaging tools
	$(GO) build -buildvcs=false -o $(BIN)/staticcheck honnef.co/go/tools/cmd/staticcheck
	$(call in_modules,$(GO) vet ./... && '$(abspath $(BIN))/staticcheck' ./...)

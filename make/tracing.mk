.PHONY: demo-tracing e2e-tracing

# The all-in-one program of Jaeger 1. One from a release has the web UI, which Jaeger's Go module lacks.
JAEGER ?= $(BIN)/jaeger-all-in-one

$(BIN)/jaeger-all-in-one:
	GO=$(GO) examples/tracing/build-jaeger '$(abspath $@)'

demo-tracing: build $(JAEGER) ## follow one booking through a channel and an aggregation in Jaeger
	@PATH='$(abspath $(BIN))':"$$PATH" JAEGER='$(abspath $(JAEGER))' examples/tracing/demo.sh

e2e-tracing: build $(JAEGER) ## trace a message of IBM's JMS client over two hops, with the OpenTelemetry agent and Jaeger
	E2E_BIN='$(abspath $(BIN))' JAEGER='$(abspath $(JAEGER))' e2e/tracing

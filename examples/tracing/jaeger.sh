# Runs and queries the program $JAEGER on loopback. To be sourced after network.sh. Needs curl and jq.
# shellcheck shell=bash
hash curl jq || exit 1
unset "${!OTEL_@}"

request() { curl --noproxy '*' -fsS -m 10 "$@"; }

# start_jaeger sets $jaeger to its URL, and exports the variables that send spans to it.
start_jaeger() {
  local port any=127.0.0.1:0 deadline=$((SECONDS + 120))
  for _ in 1 2 3 4 5; do
    port=$((12000 + RANDOM % 8000))
    jaeger=http://127.0.0.1:$port
    OTEL_TRACES_SAMPLER=always_off "$JAEGER" --query.http-server.host-port "127.0.0.1:$port" --query.grpc-server.host-port $any \
      --collector.otlp.http.host-port "127.0.0.1:$((port + 1))" --collector.otlp.grpc.host-port $any --admin.http.host-port $any \
      --collector.http-server.host-port $any --collector.grpc-server.host-port $any >"$QMGRD_DATA/jaeger.log" 2>&1 &
    jaeger_pid=$!
    while kill -0 $jaeger_pid 2>/dev/null && [ $SECONDS -lt $deadline ]; do
      if grep -q '"status":"ready"' "$QMGRD_DATA/jaeger.log"; then
        export OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:$((port + 1)) OTEL_BSP_SCHEDULE_DELAY=100
        return
      fi
      sleep 0.1
    done
    stop_jaeger
  done
  die 'Jaeger did not start:' "$(tail "$QMGRD_DATA/jaeger.log")"
}

stop_jaeger() {
  [ -z "${jaeger_pid:-}" ] || { kill "$jaeger_pid" && wait "$jaeger_pid"; } 2>/dev/null || true
  jaeger_pid=
}

# spans_of TRACE prints the start, duration, service, name and error of each span.
spans_of() {
  request "$jaeger/api/traces/$1" | jq -r 'def ms: "      \(. / 1000 | round) ms"[-9:];
    .data[0] | .processes as $processes | .spans | sort_by(.startTime) | .[0].startTime as $start | .[] |
    "\(.startTime - $start | ms) \(.duration | ms)  \($processes[.processID].serviceName): \(.operationName)" +
    ([.tags[] | select(.key == "error.type") | " (\(.value))"] | join(""))'
}

# show_trace TRACE PATTERN ... prints the trace once each pattern matches a span, which may take a minute.
show_trace() {
  local spans pattern deadline=$((SECONDS + 60))
  for pattern in "${@:2}"; do
    until spans=$(spans_of "$1" 2>&1) && grep -q "$pattern" <<<"$spans"; do
      [ $SECONDS -lt $deadline ] || die "the trace has no span \"$pattern\":" "$spans"
      sleep 0.3
    done
  done
  printf '%9s %9s  %s\n%s\n' start duration span "$spans"
}

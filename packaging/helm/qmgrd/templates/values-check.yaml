{{- /* Settings that the schema cannot check. */ -}}
{{- $owners := dict "MQ_QMGR_NAME" "queueManager" "MQ_NATIVE_HA" "replicated" "MQ_NATIVE_HA_TLS" "replicated" "MQ_ENABLE_METRICS" "metrics" "GOMEMLIMIT" "memoryMiB" "TZ" "timeZone" }}
{{- if .Values.replicated }}
  {{- $_ := set $owners "MQ_GRACE_PERIOD" "terminationGracePeriodSeconds" }}
{{- end }}
{{- range $variable, $_ := .Values.env }}
  {{- with ternary "replicated" (get $owners $variable) (hasPrefix "MQ_NATIVE_HA_INSTANCE_" $variable) }}
    {{- fail (printf "env.%s: the chart sets this variable; use the value %s" $variable .) }}
  {{- end }}
{{- end }}
{{- if and .Values.recoveryServiceType (not .Values.replicated) }}
  {{- fail "recoveryServiceType needs replicated=true" }}
{{- end }}

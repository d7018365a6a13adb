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
{{- $mounts := dict "/mnt/mqm" "the data volume" "/etc/qmgrd" "the configuration" "/etc/mqm/pki/keys/default" "the TLS key" "/run/secrets/mqUsers" "the users" }}
{{- if .Values.replicated }}
  {{- $_ := set $mounts "/etc/mqm/ha/pki/keys/ha" "the replication key" }}
{{- end }}
{{- if .Values.ini }}
  {{- $_ := set $mounts "/etc/mqm/config.ini" "the value ini" }}
{{- end }}
{{- if .Values.secrets.mqsc }}
  {{- $_ := set $mounts "/run/secrets/mqsc" "secrets.mqsc" }}
{{- end }}
{{- range $secret, $directory := .Values.secretMounts }}
  {{- with get $mounts (clean $directory) }}
    {{- fail (printf "secretMounts.%s: %s is already used for %s; choose another directory" $secret $directory .) }}
  {{- end }}
  {{- $_ := set $mounts (clean $directory) (printf "secretMounts.%s" $secret) }}
{{- end }}

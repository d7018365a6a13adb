{{- /*
An upgrade that sets one value resets the others to their defaults, and another name would start an empty queue manager.
lookup finds nothing without a cluster, as in "helm template".
*/ -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
  {{- $env := dict }}
  {{- range .spec.template.spec.containers }}
    {{- if eq .name "qmgr" }}
      {{- range .env }}
        {{- $_ := set $env .name .value }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- if $env.MQ_QMGR_NAME }}
    {{- range $key, $installed := dict "queueManager" $env.MQ_QMGR_NAME "replicated" (hasKey $env "MQ_NATIVE_HA") }}
      {{- $wanted := get $.Values $key }}
      {{- if ne $installed $wanted }}
        {{- fail (printf "%s cannot change from %v to %v; --reset-then-reuse-values keeps the values that you set before" $key $installed $wanted) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}

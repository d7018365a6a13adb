{{- /* A string, number or boolean as a quoted string. toString would write a large number with an exponent. */ -}}
{{- define "qmgrd.text" -}}
{{ ternary . (toJson .) (kindIs "string" .) | toJson }}
{{- end }}

{{- /* A map of annotations on one line. */ -}}
{{- define "qmgrd.annotations" -}}
{{- $pairs := list }}
{{- range $key, $value := . }}
{{- $pairs = append $pairs (printf "%s: %s" (toJson $key) (include "qmgrd.text" $value)) }}
{{- end }}
{{- printf "{%s}" (join ", " $pairs) }}
{{- end }}

{{- /* The pod's user, group and fsGroup, or nothing. OpenShift refuses ids outside the range that it gives a namespace. */ -}}
{{- define "qmgrd.userID" -}}
{{- $id := .Values.userID | default "auto" }}
{{- if not (kindIs "string" $id) }}{{ int $id }}
{{- else if and (eq $id "auto") (not (.Capabilities.APIVersions.Has "security.openshift.io/v1")) }}1001
{{- end }}
{{- end }}

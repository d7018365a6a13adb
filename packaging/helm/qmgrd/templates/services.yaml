{{- $name := .Release.Name -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,39}$" $name) }}
{{- fail "the release name must begin with a letter, and have at most 40 letters, digits and hyphens" }}
{{- end -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  {{- with .Values.serviceAnnotations }}
  annotations: {{ include "qmgrd.annotations" . }}
  {{- end }}
spec:
  type: {{ .Values.serviceType }}
  selector: {app: "{{ $name }}"}
  ports:
    - {name: mq, port: 1414, targetPort: mq}
    - {name: https, port: 9443, targetPort: https}
{{- if .Values.replicated }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-replication
spec:
  clusterIP: None
  publishNotReadyAddresses: true # replicas are never ready
  selector: {app: "{{ $name }}"}
  ports:
    - {name: replication, port: 9414, targetPort: replication}
{{- if .Values.recoveryServiceType }}
{{- range until 3 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ . }}-recovery
  {{- with $.Values.serviceAnnotations }}
  annotations: {{ include "qmgrd.annotations" . }}
  {{- end }}
spec:
  type: {{ $.Values.recoveryServiceType }}
  publishNotReadyAddresses: true # no pod of a recovery group is ready
  selector: {statefulset.kubernetes.io/pod-name: "{{ $name }}-{{ . }}"}
  ports:
    - {name: recovery, port: 9415}
{{- end }}
{{- end }}
{{- end }}

{{- $name := .Release.Name -}}
{{- $mounted := .Values.secretMounts | default dict | keys | sortAlpha -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
spec:
  {{- if .Values.replicated }}
  serviceName: {{ $name }}-replication
  replicas: 3
  podManagementPolicy: Parallel # only the active pod becomes ready
  updateStrategy: {type: OnDelete} # a rolling update would wait for each pod to be ready
  {{- else }}
  serviceName: {{ $name }}
  replicas: 1 # more would be unrelated queue managers of one name
  {{- end }}
  selector:
    matchLabels: {app: "{{ $name }}"}
  template:
    metadata:
      labels: {app: "{{ $name }}"}
      {{- with .Values.podAnnotations }}
      annotations: {{ include "qmgrd.annotations" . }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{ toJson . }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{ toJson . }}
      {{- end }}
      {{- if .Values.replicated }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: "{{ $name }}"}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        {{- with include "qmgrd.userID" . }}
        runAsUser: {{ . }}
        runAsGroup: {{ . }}
        fsGroup: {{ . }}
        {{- end }}
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: qmgr
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [start, --mqsc, /etc/qmgrd{{ if .Values.secrets.mqsc }}, --mqsc, /run/secrets/mqsc{{ end }}]
          env:
            - {name: MQ_QMGR_NAME, value: "{{ .Values.queueManager }}"}
            {{- if .Values.replicated }}
            - {name: MQ_NATIVE_HA, value: "true"}
            - {name: MQ_NATIVE_HA_TLS, value: "true"}
            {{- range until 3 }}
            - {name: MQ_NATIVE_HA_INSTANCE_{{ . }}_NAME, value: "{{ $name }}-{{ . }}"}
            - {name: MQ_NATIVE_HA_INSTANCE_{{ . }}_REPLICATION_ADDRESS, value: "{{ $name }}-{{ . }}.{{ $name }}-replication(9414)"}
            {{- end }}
            - {name: MQ_GRACE_PERIOD, value: "{{ sub .Values.terminationGracePeriodSeconds 5 }}"}
            {{- end }}
            {{- if .Values.metrics }}
            - {name: MQ_ENABLE_METRICS, value: "true"}
            {{- end }}
            - {name: GOMEMLIMIT, value: {{ div (mul .Values.memoryMiB 700) 1024 }}MiB}
            - {name: TZ, value: "{{ .Values.timeZone }}"}
            {{- range $variable, $value := .Values.env }}
            - {name: {{ quote $variable }}, value: {{ include "qmgrd.text" $value }}}
            {{- end }}
          ports:
            - {name: mq, containerPort: 1414}
            - {name: https, containerPort: 9443}
            {{- if .Values.replicated }}
            - {name: replication, containerPort: 9414}
            {{- end }}
            {{- if .Values.metrics }}
            - {name: metrics, containerPort: 9157}
            {{- end }}
          resources:
            requests: {cpu: {{ .Values.cpu }}, memory: {{ int .Values.memoryMiB }}Mi}
            limits: {memory: {{ int .Values.memoryMiB }}Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          startupProbe: # recovery takes as long as the log requires
            exec: {command: [chkmqstarted]}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900
          readinessProbe:
            exec: {command: [chkmqready]}
            {{- if .Values.replicated }}
            periodSeconds: 1 # the Service follows a failover at the next probe
            failureThreshold: 1
            {{- else }}
            periodSeconds: 5
            {{- end }}
            timeoutSeconds: 5
          livenessProbe:
            exec: {command: [chkmqhealthy]}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          volumeMounts:
            - {name: data, mountPath: /mnt/mqm}
            - {name: config, mountPath: /etc/qmgrd, readOnly: true}
            - {name: tls, mountPath: /etc/mqm/pki/keys/default, readOnly: true}
            {{- if .Values.replicated }}
            - {name: replication, mountPath: /etc/mqm/ha/pki/keys/ha, readOnly: true}
            {{- end }}
            - {name: users, mountPath: /run/secrets/mqUsers, readOnly: true}
            {{- if .Values.ini }}
            - {name: config, mountPath: /etc/mqm/config.ini, subPath: config.ini, readOnly: true}
            {{- end }}
            {{- if .Values.secrets.mqsc }}
            - {name: mqsc, mountPath: /run/secrets/mqsc, readOnly: true}
            {{- end }}
            {{- range $i, $secret := $mounted }}
            - {name: secret-{{ $i }}, mountPath: {{ get $.Values.secretMounts $secret | quote }}, readOnly: true}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ $name }}-config}
        - name: tls
          secret: {secretName: {{ .Values.secrets.tls | default (print $name "-tls") | quote }}, defaultMode: 0440}
        {{- if .Values.replicated }}
        - name: replication
          secret: {secretName: {{ .Values.secrets.replication | default (print $name "-replication") | quote }}, defaultMode: 0440}
        {{- end }}
        - name: users
          secret: {secretName: {{ .Values.secrets.users | default (print $name "-users") | quote }}, defaultMode: 0440}
        {{- with .Values.secrets.mqsc }}
        - name: mqsc
          secret: {secretName: {{ quote . }}, defaultMode: 0440}
        {{- end }}
        {{- range $i, $secret := $mounted }}
        - name: secret-{{ $i }}
          secret: {secretName: {{ quote $secret }}, defaultMode: 0440}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: "{{ .Values.storage.size }}"}

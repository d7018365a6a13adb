{{- $name := .Release.Name -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-config
data:
  {{- with .Values.ini }}
  config.ini: {{ toJson . }}
  {{- end }}
  {{- if .Values.mqsc }}
  config.mqsc: {{ toJson .Values.mqsc }}
  {{- else }}
  config.mqsc: |
    DEFINE QLOCAL(DEAD.LETTERS) REPLACE
    DEFINE AUTHINFO(PASSWORDS) AUTHTYPE(IDPWOS) CHCKCLNT(REQUIRED) ADOPTCTX(YES) REPLACE
    ALTER QMGR DEADQ(DEAD.LETTERS) CONNAUTH(PASSWORDS)
    DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) SSLCIPH(ANY_TLS12_OR_HIGHER) SSLCAUTH(OPTIONAL){{ if .Values.replicated }} HBINT(3){{ end }} REPLACE
    DEFINE QLOCAL(APP.ORDERS) DEFPSIST(YES) REPLACE
    SET AUTHREC OBJTYPE(QMGR) GROUP('apps') AUTHADD(CONNECT,INQ)
    SET AUTHREC OBJTYPE(QUEUE) PROFILE('APP.**') GROUP('apps') AUTHADD(PUT,GET,BROWSE,INQ)
  {{- end }}

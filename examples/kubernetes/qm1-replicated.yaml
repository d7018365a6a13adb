# A queue manager replicated on three pods. Create its secrets and name your image first: see docs/kubernetes.md.
# Rendered from packaging/helm/qmgrd by "make manifests".
apiVersion: v1
kind: ConfigMap
metadata:
  name: qm1-config
data:
  config.mqsc: |
    DEFINE QLOCAL(DEAD.LETTERS) REPLACE
    DEFINE AUTHINFO(PASSWORDS) AUTHTYPE(IDPWOS) CHCKCLNT(REQUIRED) ADOPTCTX(YES) REPLACE
    ALTER QMGR DEADQ(DEAD.LETTERS) CONNAUTH(PASSWORDS)
    DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) SSLCIPH(ANY_TLS12_OR_HIGHER) SSLCAUTH(OPTIONAL) HBINT(3) REPLACE
    DEFINE QLOCAL(APP.ORDERS) DEFPSIST(YES) REPLACE
    SET AUTHREC OBJTYPE(QMGR) GROUP('apps') AUTHADD(CONNECT,INQ)
    SET AUTHREC OBJTYPE(QUEUE) PROFILE('APP.**') GROUP('apps') AUTHADD(PUT,GET,BROWSE,INQ)
---
apiVersion: v1
kind: Service
metadata:
  name: qm1
spec:
  type: ClusterIP
  selector: {app: "qm1"}
  ports:
    - {name: mq, port: 1414, targetPort: mq}
    - {name: https, port: 9443, targetPort: https}
---
apiVersion: v1
kind: Service
metadata:
  name: qm1-replication
spec:
  clusterIP: None
  publishNotReadyAddresses: true # replicas are never ready
  selector: {app: "qm1"}
  ports:
    - {name: replication, port: 9414, targetPort: replication}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: qm1
spec:
  serviceName: qm1-replication
  replicas: 3
  podManagementPolicy: Parallel # only the active pod becomes ready
  updateStrategy: {type: OnDelete} # a rolling update would wait for each pod to be ready
  selector:
    matchLabels: {app: "qm1"}
  template:
    metadata:
      labels: {app: "qm1"}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: "qm1"}
      securityContext:
        runAsNonRoot: true
        runAsUser: 1001
        runAsGroup: 1001
        fsGroup: 1001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: qmgr
          image: "qmgrd:0.11.0"
          imagePullPolicy: IfNotPresent
          args: [start, --mqsc, /etc/qmgrd]
          env:
            - {name: MQ_QMGR_NAME, value: "QM1"}
            - {name: MQ_NATIVE_HA, value: "true"}
            - {name: MQ_NATIVE_HA_TLS, value: "true"}
            - {name: MQ_NATIVE_HA_INSTANCE_0_NAME, value: "qm1-0"}
            - {name: MQ_NATIVE_HA_INSTANCE_0_REPLICATION_ADDRESS, value: "qm1-0.qm1-replication(9414)"}
            - {name: MQ_NATIVE_HA_INSTANCE_1_NAME, value: "qm1-1"}
            - {name: MQ_NATIVE_HA_INSTANCE_1_REPLICATION_ADDRESS, value: "qm1-1.qm1-replication(9414)"}
            - {name: MQ_NATIVE_HA_INSTANCE_2_NAME, value: "qm1-2"}
            - {name: MQ_NATIVE_HA_INSTANCE_2_REPLICATION_ADDRESS, value: "qm1-2.qm1-replication(9414)"}
            - {name: MQ_GRACE_PERIOD, value: "55"}
            - {name: MQ_ENABLE_METRICS, value: "true"}
            - {name: GOMEMLIMIT, value: 700MiB}
            - {name: TZ, value: "Europe/Berlin"}
          ports:
            - {name: mq, containerPort: 1414}
            - {name: https, containerPort: 9443}
            - {name: replication, containerPort: 9414}
            - {name: metrics, containerPort: 9157}
          resources:
            requests: {cpu: 250m, memory: 1024Mi}
            limits: {memory: 1024Mi}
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
            periodSeconds: 1 # the Service follows a failover at the next probe
            failureThreshold: 1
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
            - {name: replication, mountPath: /etc/mqm/ha/pki/keys/ha, readOnly: true}
            - {name: users, mountPath: /run/secrets/mqUsers, readOnly: true}
      volumes:
        - name: config
          configMap: {name: qm1-config}
        - name: tls
          secret: {secretName: "qm1-tls", defaultMode: 0440}
        - name: replication
          secret: {secretName: "qm1-replication", defaultMode: 0440}
        - name: users
          secret: {secretName: "qm1-users", defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: "10Gi"}

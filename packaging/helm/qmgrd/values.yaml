# Resources are named after the release. See docs/kubernetes.md.

# These three cannot change after the installation.
queueManager: QM1
replicated: false # true runs three instances on three nodes
storage:
  size: 10Gi
  className: "" # empty: the cluster's default

image:
  repository: qmgrd # push the image to your registry, and name it here
  tag: "" # empty: the version of qmgrd that the chart comes with
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of secrets

# The script that runs at every start. If it is empty, the chart requires passwords and defines channel APP and queue APP.ORDERS.
# Your script replaces all of that, so begin with a copy of the one in examples/kubernetes.
mqsc: ""

# Stanzas that are added to qm.ini, such as JWKS, Security or NativeHARecoveryGroup. A change needs a restart.
ini: ""

# Secrets that you create. Empty names mean RELEASE-tls, RELEASE-users and RELEASE-replication.
secrets:
  tls: ""
  users: ""
  replication: ""
  mqsc: "" # optional: its *.mqsc files run after the script above, and can hold passwords

secretMounts: {} # more secrets, as NAME: DIRECTORY. Certificates in /etc/mqm/pki/trust are trusted
env: {} # more variables, as NAME: VALUE
podAnnotations: {}
serviceAnnotations: {}

# The pod's user, group and fsGroup: a number, or none to let the cluster assign them. auto is none on OpenShift, and 1001 elsewhere.
userID: auto

serviceType: ClusterIP
recoveryServiceType: "" # if set, each replicated pod gets a Service of this type for port 9415, named POD-recovery
metrics: false # serves /metrics on port 9157 of each pod, without a password
timeZone: UTC

cpu: 250m # the request
memoryMiB: 1024 # the request and the limit; GOMEMLIMIT is about 70% of it
terminationGracePeriodSeconds: 60
nodeSelector: {}
tolerations: []

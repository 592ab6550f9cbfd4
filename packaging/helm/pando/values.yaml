# README.md describes all values. `helm upgrade --reuse-values` does not read this file, so the
# templates have to work without any value that an earlier release lacks.

image:
  # Required: where you have pushed the image of the Dockerfile.
  repository: ""
  # The default is the chart's version.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The names cannot change after the installation.
nameOverride: ""
fullnameOverride: ""
commonLabels: {}

# 1, 3 or 5. An upgrade that changes it is refused, with the commands to use.
replicas: 3

updateStrategy:
  # With OnDelete an upgrade restarts no pod: you delete them one by one.
  type: RollingUpdate
# An upgrade that would cost the quorum is refused, and names the value that allows it.
allowQuorumLoss: false

tls:
  # A Secret with tls.crt, tls.key and ca.crt. With it, both ports speak TLS only.
  secretName: ""
  # Clients then need a certificate of that CA, unless you set this. Members always do.
  # clientCertAuth: false

# An upgrade that changes these is refused, with the commands to use.
persistence:
  size: 8Gi
  # The default is the cluster's.
  storageClass: ""
# The volume is at /data. Only a restore or a move from Bitnami's chart changes this.
dataDir: /data/pando

backup:
  # Where the leader sends continuous backups, such as s3://BUCKET/PREFIX.
  url: ""
  # A Secret with "key", from age-keygen, and "credentials", in the format of ~/.aws/credentials.
  secretName: ""
  # "latest" or a time: what to restore if all volumes are empty.
  restore: ""

# The server's flags, without their dashes, such as {quota-backend-bytes: 4GiB}.
settings: {}
extraEnv: []
extraEnvFrom: []

resources:
  requests: {cpu: 100m, memory: 128Mi}

# "preferred" spreads the members over the nodes. "required" never puts two on one node.
antiAffinity: preferred
affinity: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""

service:
  type: ClusterIP
  annotations: {}
clusterDomain: cluster.local

networkPolicy:
  # Only members then reach the peer port.
  enabled: false
  # Who reaches the other ports, as "from" in a NetworkPolicy. An empty list admits everybody.
  clientsFrom: []
  metricsFrom: []

# These need the Prometheus Operator.
metrics:
  serviceMonitor:
    enabled: false
    labels: {}
    interval: ""
    scrapeTimeout: ""
  prometheusRule:
    # The alerts come with the ServiceMonitor, unless you set this.
    # enabled: false
    labels: {}
    disabledAlerts: []

serviceAccount:
  create: false
  name: ""
  annotations: {}

podAnnotations: {}
podLabels: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
# On OpenShift the IDs 65532 are omitted. The chart detects it, unless you set this.
# openShift: true

# For example a volume for the setting backup-dir.
extraVolumes: []
extraVolumeMounts: []

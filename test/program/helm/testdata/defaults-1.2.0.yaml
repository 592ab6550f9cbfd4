image:
  # Required: where you have pushed the image of the Dockerfile.
  repository: ""
  # The default is the chart's version.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# 1, 3 or 5. An upgrade that changes it is refused, with the commands to use.
replicas: 3

tls:
  # A Secret with tls.crt, tls.key and ca.crt. With it, both ports speak TLS only.
  secretName: ""
  # Clients then need a certificate of that CA, unless you set this. Members always do.
  # clientCertAuth: false

persistence:
  size: 8Gi
  # The default is the cluster's.
  storageClass: ""
# The volume is at /data. Only a restore changes this.
dataDir: /data/pando

# The server's flags, without their dashes, such as {quota-backend-bytes: 4GiB}.
settings: {}

resources:
  requests: {cpu: 100m, memory: 128Mi}

# "preferred" spreads the members over the nodes. "required" never puts two on one node.
antiAffinity: preferred
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""

service:
  type: ClusterIP
  annotations: {}
clusterDomain: cluster.local

podAnnotations: {}
podLabels: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# For example a volume for the setting backup-dir.
extraVolumes: []
extraVolumeMounts: []

# A production cluster, with every object that the chart can make.
image:
  repository: registry.example/pando
  tag: 4136391
fullnameOverride: store
commonLabels:
  team: platform
replicas: 5
tls:
  secretName: store-tls
persistence:
  size: 20Gi
backup:
  url: s3://backups/store?region=eu-west-1&every=5s
  secretName: store-backup
  restore: 2025-03-04T05:06:07Z
settings:
  quota-backend-bytes: 8589934592
extraEnv:
  - name: TZ
    value: Europe/Berlin
serviceAccount:
  create: true
networkPolicy:
  enabled: true
  clientsFrom:
    - podSelector:
        matchLabels:
          app: patroni
metrics:
  serviceMonitor:
    enabled: true
    interval: 15s
    labels:
      release: prometheus
  prometheusRule:
    disabledAlerts:
      - PandoShareEnded

apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "pando.name" . }}
  {{- include "pando.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "pando.selector" . | nindent 6 }}

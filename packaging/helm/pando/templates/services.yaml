apiVersion: v1
kind: Service
metadata:
  name: {{ include "pando.name" . }}
  {{- include "pando.metadata" . | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "pando.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "pando.name" . }}-peers
  {{- include "pando.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  # The members have to find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "pando.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
    - {name: metrics, port: 2381, targetPort: metrics}

{{- $pod := include "pando.pod" . | fromYaml }}
{{- with $pod.Error }}{{ fail . }}{{ end }}
{{- /* A later upgrade sees by this annotation which pods it would restart. */}}
{{- $revision := toJson $pod | sha256sum | trunc 10 | print "pods-" }}
{{- $_ := set $pod.metadata.annotations "pando/revision" $revision }}
{{- $onDelete := eq ((.Values.updateStrategy).type | toString) "OnDelete" }}
{{- include "pando.refuseChanges" . }}
{{- if not $onDelete }}
{{- include "pando.refuseQuorumLoss" (list . $revision) }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "pando.name" . }}
  {{- include "pando.metadata" . | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "pando.name" . }}-peers
  # No member becomes ready without the others.
  podManagementPolicy: Parallel
  {{- if $onDelete }}
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  {{- else }}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  {{- end }}
  selector:
    matchLabels:
      {{- include "pando.selector" . | nindent 6 }}
  template:
    {{- toYaml $pod | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        annotations:
          {{- include "pando.fixed" . | nindent 10 }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}

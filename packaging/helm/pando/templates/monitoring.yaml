{{- $monitor := (.Values.metrics).serviceMonitor | default dict }}
{{- $alerts := (.Values.metrics).prometheusRule | default dict }}
{{- $labels := merge (include "pando.labels" . | fromYaml) ($monitor.labels | default dict) }}
{{- /* The alerts and the dashboard take one job for one cluster. */}}
{{- $job := printf "%s/%s" .Release.Namespace (include "pando.name" .) }}
{{- if $monitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "pando.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels:
      {{- include "pando.selector" . | nindent 6 }}
  endpoints:
    # Only the peers' Service has this port. It also lists the pods that are not ready.
    - port: metrics
      {{- with $monitor.interval }}
      interval: {{ . }}
      {{- end }}
      {{- with $monitor.scrapeTimeout }}
      scrapeTimeout: {{ . }}
      {{- end }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
{{- end }}
{{- if dig "enabled" $monitor.enabled $alerts }}
{{- $file := .Files.Get "alerts.yml" | replace `job="pando"` (printf "job=%q" $job) | fromYaml }}
{{- $unknown := $alerts.disabledAlerts | default list }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "pando.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ merge dict ($alerts.labels | default dict) $labels | toJson }}
spec:
  groups:
    {{- range $file.groups }}
    - name: {{ .name }}
      rules:
        {{- range .rules }}
        {{- $unknown = without $unknown .alert }}
        {{- if not (has .alert $alerts.disabledAlerts) }}
        {{- /* A sum drops the labels that say which cluster is meant. */}}
        - {{ merge . (dict "labels" (dict "job" $job "namespace" $.Release.Namespace)) | toYaml | indent 10 | trim }}
        {{- end }}
        {{- end }}
    {{- end }}
{{- with $unknown }}
{{- fail (printf "metrics.prometheusRule.disabledAlerts: there is no alert %s" (first .)) }}
{{- end }}
{{- end }}

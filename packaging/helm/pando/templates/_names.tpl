{{/* Kubernetes adds 11 characters to a StatefulSet's name in a label, which may have 63. */}}
{{- define "pando.name" -}}
{{- $name := ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) (contains .Chart.Name .Release.Name) }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" $name) }}
{{- fail (printf "choose another name for the release: %s has to begin with a letter, and have up to 52 letters, digits and dashes" $name) }}
{{- end }}
{{- $name }}
{{- end }}

{{- define "pando.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "pando.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "pando.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
  app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
{{- end }}

{{- define "pando.scheme" }}http{{ if .Values.tls.secretName }}s{{ end }}{{ end }}

{{/* Each pod has its name in this domain. */}}
{{- define "pando.domain" -}}
{{ include "pando.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The peer URL of a member, with %d for its number. */}}
{{- define "pando.peerURL" -}}
{{ include "pando.scheme" . }}://{{ include "pando.name" . }}-%d.{{ include "pando.domain" . }}:2380
{{- end }}

{{- define "pando.image" -}}
{{- $repository := required "image.repository is required: where you have pushed the image of the Dockerfile" .Values.image.repository }}
{{- if not (contains ":" (base $repository)) }}
{{- $repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- else if .Values.image.tag }}
{{- fail "image.repository has a tag or a digest already: omit it there, or omit image.tag" }}
{{- else }}
{{- $repository }}
{{- end }}
{{- end }}

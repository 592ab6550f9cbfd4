{{/* Kubernetes adds 11 characters to a StatefulSet's name in a label, which may have 63. */}}
{{- define "pando.name" -}}
{{- $chart := .Values.nameOverride | default .Chart.Name }}
{{- $name := ternary .Release.Name (printf "%s-%s" .Release.Name $chart) (contains $chart .Release.Name) }}
{{- $name = .Values.fullnameOverride | default $name }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" $name) }}
{{- fail (printf "choose another name for the release, or another fullnameOverride: %s has to begin with a letter, and have up to 52 letters, digits and dashes" $name) }}
{{- end }}
{{- $name }}
{{- end }}

{{/* nameOverride has no part in this, so that an upgrade finds the cluster under any name. */}}
{{- define "pando.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "pando.labels" -}}
{{- $labels := include "pando.selector" . | fromYaml }}
{{- $_ := set $labels "app.kubernetes.io/managed-by" .Release.Service }}
{{- $_ := set $labels "app.kubernetes.io/version" .Chart.AppVersion }}
{{- merge $labels (.Values.commonLabels | default dict) | toYaml }}
{{- end }}

{{- define "pando.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "pando.labels" . | nindent 2 }}
{{- end }}

{{/* This is never empty: Kubernetes keeps the previous account when an upgrade omits the name. */}}
{{- define "pando.serviceAccount" -}}
{{- $account := .Values.serviceAccount | default dict }}
{{- if $account.name }}{{ $account.name }}
{{- else if $account.create }}{{ include "pando.name" . }}
{{- else }}default
{{- end }}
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

{{/*
A number in a file or in reused values arrives as a float. It may have lost digits if it has a
fraction (1.10), is small enough for a version (2.0), or is very large.
*/}}
{{- define "pando.tag" -}}
{{- $tag := .Values.image.tag }}
{{- if kindIs "float64" $tag }}
  {{- if or (ne $tag (floor $tag)) (lt $tag 10.0) (ge $tag 1e15) }}
    {{- fail (printf "image.tag was read as the number %v: put it in quotes, or use --set-string" $tag) }}
  {{- end }}
  {{- int64 $tag }}
{{- else if not (kindIs "invalid" $tag) }}
  {{- $tag }}
{{- end }}
{{- end }}

{{- define "pando.image" -}}
{{- $repository := required "image.repository is required: where you have pushed the image of the Dockerfile" .Values.image.repository }}
{{- if not (contains ":" (base $repository)) }}
{{- $repository }}:{{ include "pando.tag" . | default .Chart.AppVersion }}
{{- else if .Values.image.tag }}
{{- fail "image.repository has a tag or a digest already: omit it there, or omit image.tag" }}
{{- else }}
{{- $repository }}
{{- end }}
{{- end }}

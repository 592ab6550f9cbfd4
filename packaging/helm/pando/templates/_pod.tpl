{{/* The template of the pods. */}}
{{- define "pando.pod" -}}
metadata:
  {{- $labels := merge dict (.Values.podLabels | default dict) (.Values.commonLabels | default dict) }}
  labels: {{ merge (include "pando.selector" . | fromYaml) $labels | toJson }}
  annotations: {{ .Values.podAnnotations | default dict | toJson }}
spec:
  serviceAccountName: {{ include "pando.serviceAccount" . | quote }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext: {{ include "pando.podSecurityContext" . }}
  {{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" }}
  {{- with get $.Values $field }}
  {{ $field }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  affinity: {{ include "pando.affinity" . }}
  containers:
    - name: pando
      image: {{ include "pando.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      env:
        {{- include "pando.env" . | nindent 8 }}
      {{- with .Values.extraEnvFrom }}
      envFrom: {{ toJson . }}
      {{- end }}
      ports:
        - {name: client, containerPort: 2379}
        - {name: peer, containerPort: 2380}
        - {name: metrics, containerPort: 2381}
      # /livez needs no quorum: a restart would not help a member that waits for the others.
      startupProbe:
        httpGet: {path: /livez, port: metrics}
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: 900
      livenessProbe:
        httpGet: {path: /livez, port: metrics}
        timeoutSeconds: 10
        failureThreshold: 6
      readinessProbe:
        httpGet: {path: /readyz, port: metrics}
        periodSeconds: 3
        timeoutSeconds: 5
      resources: {{ toJson .Values.resources }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      terminationMessagePolicy: FallbackToLogsOnError
      volumeMounts:
        - {name: data, mountPath: /data}
        - {name: tmp, mountPath: /tmp}
        {{- if .Values.tls.secretName }}
        - {name: tls, mountPath: /tls, readOnly: true}
        {{- end }}
        {{- if (.Values.backup).url }}
        - {name: backup-secret, mountPath: /backup-secret, readOnly: true}
        {{- end }}
        {{- range .Values.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
  volumes:
    - {name: tmp, emptyDir: {}}
    {{- with .Values.tls.secretName }}
    - name: tls
      secret:
        secretName: {{ quote . }}
        defaultMode: 288 # 0440
    {{- end }}
    {{- if (.Values.backup).url }}
    - name: backup-secret
      secret:
        secretName: {{ quote .Values.backup.secretName }}
        defaultMode: 288
    {{- end }}
    {{- range .Values.extraVolumes }}
    - {{ toJson . }}
    {{- end }}
{{- end }}

{{/* The user's affinity, and one more term that keeps the members apart. */}}
{{- define "pando.affinity" -}}
{{- $members := dict "matchLabels" (include "pando.selector" . | fromYaml) }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $members }}
{{- $kind := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- if ne .Values.antiAffinity "required" }}
  {{- $term = dict "weight" 100 "podAffinityTerm" $term }}
  {{- $kind = "preferredDuringSchedulingIgnoredDuringExecution" }}
{{- end }}
{{- $affinity := .Values.affinity | default dict | deepCopy }}
{{- $apart := $affinity.podAntiAffinity | default dict }}
{{- $_ := set $apart $kind (append (get $apart $kind | default list) $term) }}
{{- set $affinity "podAntiAffinity" $apart | toJson }}
{{- end }}

{{/*
OpenShift assigns IDs from the namespace's range, and refuses the image's. Pods that it has admitted
with the image's user keep that user, who owns their files.
*/}}
{{- define "pando.podSecurityContext" -}}
{{- $imageID := 65532 }}
{{- $assigned := .Values.openShift }}
{{- if and (kindIs "invalid" $assigned) (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}
  {{- $assigned = true }}
  {{- range until (int .Values.replicas) }}
    {{- $pod := lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" (include "pando.name" $) .) }}
    {{- if eq (int (($pod.spec).securityContext).runAsUser) $imageID }}
      {{- $assigned = false }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $context := .Values.podSecurityContext | default dict }}
{{- range list "runAsUser" "runAsGroup" "fsGroup" }}
  {{- if and $assigned (eq (get $context . | int) $imageID) }}
    {{- $context = omit $context . }}
  {{- end }}
{{- end }}
{{- toJson $context }}
{{- end }}

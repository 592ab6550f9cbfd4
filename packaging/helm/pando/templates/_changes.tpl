{{/*
A rolling update must not change these. They are annotations of the volume claim template, which
Kubernetes lets nobody change. So a rollback, or a tool that applies `helm template`, is refused too.
*/}}
{{- define "pando.fixed" -}}
pando/replicas: {{ .Values.replicas | quote }}
pando/first-peer-url: {{ printf (include "pando.peerURL" .) 0 }}
pando/data-dir: {{ .Values.dataDir }}
{{- end }}

{{/* Says what to do about such a change, where Helm can see the running StatefulSet. */}}
{{- define "pando.refuseChanges" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "pando.name" .) }}
  {{- $claim := first .spec.volumeClaimTemplates }}
  {{- $volumes := include "pando.changeVolumes" (list $ $claim.spec) }}
  {{- $old := $claim.metadata.annotations | default dict }}
  {{- $new := include "pando.fixed" $ | fromYaml }}
  {{- $url := get $old "pando/first-peer-url" }}
  {{- $dir := get $old "pando/data-dir" }}
  {{- $replicas := get $old "pando/replicas" | int }}
  {{- if not $url }}
    {{- fail (printf "the StatefulSet %s is not this chart's. To move from Bitnami's chart, see this chart's README" .metadata.name) }}
  {{- else if ne $url (get $new "pando/first-peer-url") }}
    {{- fail (printf "the members know each other by URLs such as %s, so TLS and clusterDomain have to stay as they are. To change them, install another release and restore a backup there (see the chart's README)" $url) }}
  {{- else if ne $dir $.Values.dataDir }}
    {{- fail (printf "the data is in %s, so dataDir has to stay that. Only a restore changes it (see the chart's README)" $dir) }}
  {{- else if and $volumes (ne $replicas (int $.Values.replicas)) }}
    {{- fail "both replicas and persistence differ from the running cluster's: change one at a time" }}
  {{- else if $volumes }}
    {{- fail $volumes }}
  {{- else if ne $replicas (int $.Values.replicas) }}
    {{- fail (include "pando.resize" (list $ $replicas)) }}
  {{- end }}
{{- else }}
  {{- if .Release.IsUpgrade }}{{ include "pando.refuseRename" . }}{{ end }}
{{- end }}
{{- end }}

{{- define "pando.refuseRename" -}}
{{- $selector := include "pando.selector" . | fromYaml }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
  {{- if deepEqual .spec.selector.matchLabels $selector }}
    {{- fail (printf "under another name the cluster would start empty, on new volumes: set fullnameOverride=%s" .metadata.name) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The commands that lead from a number of replicas to the one in the values. */}}
{{- define "pando.resize" -}}
{{- $top := first . }}
{{- $from := last . }}
{{- $to := int $top.Values.replicas }}
{{- $name := include "pando.name" $top }}
{{- $kubectl := print "kubectl -n " $top.Release.Namespace }}
{{- $member := printf "%s exec %s-0 -- etcdctl member" $kubectl $name -}}
the cluster has {{ $from }} replicas, and an upgrade alone cannot make them {{ $to }}. With all pods ready, do this in order.
If a command fails, repeat it before you continue.
{{- range untilStep $to $from 1 }}
  {{ $member }} remove $({{ $member }} list | grep '//{{ $name }}-{{ . }}\.' | cut -d, -f1)
{{- end }}
{{- range untilStep $from $to 1 }}
  {{ $member }} add {{ $name }}-{{ . }} --learner --peer-urls {{ printf (include "pando.peerURL" $top) . }}
{{- end }}
  {{ $kubectl }} delete statefulset {{ $name }} --cascade=orphan
  (repeat this upgrade, without --wait)
{{- range untilStep $from $to 1 }}
  {{ $member }} promote $({{ $member }} list | grep '//{{ $name }}-{{ . }}\.' | cut -d, -f1)
{{- end }}
  {{ $kubectl }} rollout status statefulset {{ $name }}
{{- if lt $to $from }}
The volumes of the removed members stay. The cluster can grow again only on new ones.
{{- end }}
{{- end }}

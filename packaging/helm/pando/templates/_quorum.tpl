{{/*
Refuses to roll out a revision of the pods if that would stop a member that the quorum needs.

Kubernetes replaces the pods from the highest number down. Before it stops a pod, it waits until
those with higher numbers are ready, but it ignores the lower ones and the disruption budget. So only
pods that are down below a ready pod count, and an image that fails in the last pod can be corrected.
*/}}
{{- define "pando.refuseQuorumLoss" -}}
{{- $top := first . }}
{{- $revision := last . }}
{{- if not (has (toString $top.Values.allowQuorumLoss) (list "true" $revision)) }}
  {{- $replicas := int $top.Values.replicas }}
  {{- $spare := div $replicas 2 }}
  {{- $down := list }}
  {{- $needed := "" }}
  {{- range until $replicas }}
    {{- $name := printf "%s-%d" (include "pando.name" $top) . }}
    {{- $pod := lookup "v1" "Pod" $top.Release.Namespace $name }}
    {{- $restarts := ne (dig "metadata" "annotations" "pando/revision" "" $pod) $revision }}
    {{- if not (include "pando.isReady" $pod) }}
      {{- $down = append $down $name }}
    {{- else if and $restarts $down (ge (len $down) $spare) }}
      {{- $needed = $name }}
    {{- end }}
  {{- end }}
  {{- if $needed }}
    {{- fail (include "pando.quorumAdvice" (dict "top" $top "needed" $needed "down" $down "revision" $revision)) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Prints something for a pod that is ready and is not being deleted. */}}
{{- define "pando.isReady" -}}
{{- if not (.metadata).deletionTimestamp }}
  {{- range (.status).conditions }}
    {{- if and (eq .type "Ready") (eq .status "True") }}ready{{ end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Server-side apply cannot remove a rollingUpdate that Kubernetes has added as a default. */}}
{{- define "pando.quorumAdvice" -}}
{{- $kubectl := print "kubectl -n " .top.Release.Namespace -}}
this upgrade would cost the quorum: it restarts {{ .needed }} without waiting for {{ join " and " .down }}.
Repeat it when all pods are ready. If they need this upgrade to become ready, do this in order.
  {{ $kubectl }} patch statefulset {{ include "pando.name" .top }} --patch 'spec: {updateStrategy: {rollingUpdate: null}}'
  (repeat this upgrade, without --wait, with --set updateStrategy.type=OnDelete)
  {{ $kubectl }} delete pod {{ join " " .down }}
  (when all pods are ready, repeat this upgrade with --set updateStrategy.type=RollingUpdate)
To accept an outage for this change, add --set allowQuorumLoss={{ .revision }}
{{- end }}

{{/* The commands that lead from a claim's spec to the one in the values, or nothing if they agree. */}}
{{- define "pando.changeVolumes" -}}
{{- $top := first . }}
{{- $old := last . }}
{{- $new := $top.Values.persistence }}
{{- $size := $old.resources.requests.storage }}
{{- $class := $old.storageClassName | default "" }}
{{- $growth := sub (include "pando.bytes" $new.size) (include "pando.bytes" $size) }}
{{- $sameClass := eq $class ($new.storageClass | default "") }}
{{- $name := include "pando.name" $top }}
{{- $kubectl := print "kubectl -n " $top.Release.Namespace }}
{{- if and $sameClass (gt $growth 0) -}}
the volumes have {{ $size }}, and an upgrade alone cannot make them {{ $new.size }}. While the pods run, do this in order.
{{- range until (int $top.Values.replicas) }}
  {{ $kubectl }} patch pvc data-{{ $name }}-{{ . }} --patch 'spec: {resources: {requests: {storage: {{ $new.size }}}}}'
{{- end }}
  {{ $kubectl }} delete statefulset {{ $name }} --cascade=orphan
  (repeat this upgrade)
If the storage class cannot expand volumes, replace them (see "Grow the volumes" in the chart's README).
{{- else if or $growth (not $sameClass) -}}
the volumes have persistence.size={{ $size }} and persistence.storageClass={{ quote $class }}, and cannot shrink or change their class.
Keep these values, or replace the volumes (see "Grow the volumes" in the chart's README).
{{- end }}
{{- end }}

{{/* The bytes of a quantity. Kubernetes changes its spelling: 1.5Gi comes back as 1536Mi. */}}
{{- define "pando.bytes" -}}
{{- $units := dict "m" 1e-3 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 }}
{{- $number := regexFind "^[0-9.]+" . }}
{{- mulf $number (get $units (trimPrefix $number .)) | int64 }}
{{- end }}

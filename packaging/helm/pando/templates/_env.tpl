{{/* The variables that make the pods one cluster. Commands in a pod see them too, unlike flags. */}}
{{- define "pando.ownEnv" -}}
{{- $name := include "pando.name" . }}
{{- $scheme := include "pando.scheme" . }}
{{- $self := printf "%s://$(PANDO_NAME).%s" $scheme (include "pando.domain" .) }}
{{- $members := list }}
{{- range until (int .Values.replicas) }}
{{- $members = append $members (printf "%s-%d=%s" $name . (printf (include "pando.peerURL" $) .)) }}
{{- end }}
PANDO_REPAIR: "true"
PANDO_DATA_DIR: {{ .Values.dataDir }}
PANDO_INITIAL_CLUSTER: {{ join "," $members }}
PANDO_INITIAL_ADVERTISE_PEER_URLS: {{ $self }}:2380
PANDO_ADVERTISE_CLIENT_URLS: {{ $self }}:2379
PANDO_LISTEN_CLIENT_URLS: {{ $scheme }}://0.0.0.0:2379
PANDO_LISTEN_PEER_URLS: {{ $scheme }}://0.0.0.0:2380
PANDO_LISTEN_METRICS_URLS: http://0.0.0.0:2381
# kubectl exec sets no variables, and `pando` is a client of v2 already.
ETCDCTL_API: "3"
{{- if .Values.tls.secretName }}
PANDO_CERT_FILE: /tls/tls.crt
PANDO_KEY_FILE: /tls/tls.key
{{- $clientCertAuth := ne (toString .Values.tls.clientCertAuth) "false" }}
{{- if $clientCertAuth }}
PANDO_TRUSTED_CA_FILE: /tls/ca.crt
{{- end }}
PANDO_CLIENT_CERT_AUTH: {{ quote $clientCertAuth }}
PANDO_PEER_CERT_FILE: /tls/tls.crt
PANDO_PEER_KEY_FILE: /tls/tls.key
PANDO_PEER_TRUSTED_CA_FILE: /tls/ca.crt
PANDO_PEER_CLIENT_CERT_AUTH: "true"
# A client's certificate of the same CA must not pass for a member's.
PANDO_PEER_CERT_ALLOWED_HOSTNAME: {{ $name }}-0.{{ include "pando.domain" . }}
# After a restore from etcd 3 a member's address would be looked up, and DNS lags behind a new pod.
PANDO_PEER_SKIP_CLIENT_SAN_VERIFICATION: "true"
ETCDCTL_ENDPOINTS: {{ $self }}:2379
ETCDCTL_CA_FILE: /tls/ca.crt
ETCDCTL_CERT_FILE: /tls/tls.crt
ETCDCTL_KEY_FILE: /tls/tls.key
ETCDCTL_CACERT: /tls/ca.crt
ETCDCTL_CERT: /tls/tls.crt
ETCDCTL_KEY: /tls/tls.key
{{- else if .Values.tls.clientCertAuth }}
{{- fail "tls.clientCertAuth needs tls.secretName" }}
{{- end }}
{{- $backup := .Values.backup | default dict }}
{{- if $backup.url }}
{{- $_ := required "backup.url needs backup.secretName: a Secret with the key that encrypts the backups" $backup.secretName }}
{{- if regexMatch "^s3://[^?]*:[^?]*@" $backup.url }}
{{- fail "backup.url has credentials: put them into the Secret of backup.secretName" }}
{{- else if not (regexMatch "^(s3://[^/]|file:///)" $backup.url) }}
{{- fail "backup.url has to be s3://BUCKET/PREFIX or file:///DIR" }}
{{- end }}
PANDO_BACKUP_URL: {{ quote $backup.url }}
# These are files, so that a changed Secret needs no restart.
PANDO_BACKUP_KEY: /backup-secret/key
AWS_SHARED_CREDENTIALS_FILE: /backup-secret/credentials
{{- with $backup.restore }}
PANDO_RESTORE: {{ quote . }}
{{- end }}
{{- else if $backup.restore }}
{{- fail "backup.restore needs backup.url" }}
{{- end }}
{{- end }}

{{/* The variable for the setting .key of the value .from, unless .env has it or pods must not. */}}
{{- define "pando.variable" -}}
{{- $flag := .key | trimAll "-" | upper | replace "-" "_" | trimPrefix "PANDO_" | trimPrefix "ETCD_" }}
{{- $variable := print "PANDO_" $flag }}
{{- if not (regexMatch "^(-*[a-z0-9_-]+|[A-Z0-9_]+)$" .key) }}
  {{- fail (printf "%s: %q is not written like a flag, such as quota-backend-bytes" .from .key) }}
{{- else if or (hasKey .env $variable) (eq $flag "NAME") }}
  {{- fail (printf "%s.%s is set already, by the chart or in another spelling: omit it" .from .key) }}
{{- else if has $flag (list "INIT" "JOIN" "FORCE_NEW_CLUSTER" "DISCOVERY" "DISCOVERY_SRV" "PROXY") }}
  {{- fail (printf "%s.%s would reach all pods, which would then not be one cluster: omit it" .from .key) }}
{{- else if and (not .env.PANDO_CERT_FILE) (regexMatch "(CERT_FILE|CERT_AUTH|AUTO_TLS)$" $flag) }}
  {{- fail (printf "%s.%s would leave the ports without TLS: use tls.secretName" .from .key) }}
{{- end }}
{{- $variable }}
{{- end }}

{{/* The container's variables: the chart's own, the user's settings, and extraEnv. */}}
{{- define "pando.env" -}}
{{- $env := include "pando.ownEnv" . | fromYaml }}
{{- range $key, $value := .Values.settings }}
  {{- $variable := include "pando.variable" (dict "from" "settings" "key" $key "env" $env) }}
  {{- if kindIs "string" $value }}
    {{- $_ := set $env $variable $value }}
  {{- else if kindIs "slice" $value }}
    {{- $_ := set $env $variable (join "," $value) }}
  {{- else if not (kindIs "invalid" $value) }}
    {{- $_ := set $env $variable (toJson $value) }}{{/* a large number keeps its digits */}}
  {{- end }}
{{- end }}
{{- if $env.PANDO_RESTORE }}
  {{- /* "existing" would forbid the restore, which never bootstraps an empty cluster either. */}}
  {{- $env = omit $env "PANDO_INITIAL_CLUSTER_STATE" }}
{{- end }}
{{- range .Values.extraEnv }}
  {{- if regexMatch "^(PANDO|ETCD)_" .name }}
    {{- $_ := include "pando.variable" (dict "from" "extraEnv" "key" .name "env" $env) }}
  {{- end }}
  {{- $env = omit $env .name }}
{{- end -}}
- name: PANDO_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
{{- range $name, $value := $env }}
- name: {{ $name }}
  value: {{ $value | quote }}
{{- end }}
{{- range .Values.extraEnv }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{/* The name of the StatefulSet. It is also the only label of its selector, which therefore differs between releases. */}}
{{- define "flotilla.name" -}}
{{ contains "flotilla" .Release.Name | ternary .Release.Name (printf "%s-flotilla" .Release.Name) }}
{{- end }}

{{- define "flotilla.labels" -}}
app.kubernetes.io/name: {{ include "flotilla.name" . }}
app.kubernetes.io/part-of: flotilla
{{- end }}

{{/* The metadata of an object. The arguments are the root and the suffix of the name. */}}
{{- define "flotilla.metadata" -}}
{{- $root := first . -}}
name: {{ include "flotilla.name" $root }}{{ last . }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "flotilla.labels" $root | nindent 2 }}
{{- end }}

{{- define "flotilla.image" -}}
{{- /* Helm reads a tag such as 20270104 as a float, which would be printed with an exponent. */ -}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion -}}
image: {{ printf "%s:%v" .Values.image.repository (kindIs "string" $tag | ternary $tag (int64 $tag)) }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end }}

{{/* The value, or else the present size, or else the number of replicas. */}}
{{- define "flotilla.size" -}}
{{- $present := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "flotilla.name" .) -}}
{{ .Values.size | default (dig "spec" "replicas" 0 $present) | default .Values.replicas | int }}
{{- end }}

{{- define "flotilla.serviceHost" -}}
{{ include "flotilla.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "flotilla.podDomain" -}}
{{ include "flotilla.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The hosts of the certificate, with commas. */}}
{{- define "flotilla.hosts" -}}
{{- $name := include "flotilla.name" . -}}
{{- $hosts := list $name -}}
{{- range list "" ".svc" (printf ".svc.%s" .Values.clusterDomain) -}}
{{- $hosts = append $hosts (printf "%s.%s%s" $name $.Release.Namespace .) -}}
{{- $hosts = append $hosts (printf "*.%s-peers.%s%s" $name $.Release.Namespace .) -}}
{{- end -}}
{{ concat $hosts .Values.tls.extraHosts | join "," }}
{{- end }}

{{- define "flotilla.clusterName" -}}
{{ .Values.tls.clusterName | default (printf "%s.%s" (include "flotilla.name" .) .Release.Namespace | trunc 63) }}
{{- end }}

{{- define "flotilla.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (printf "%s-tls" (include "flotilla.name" .)) }}
{{- end }}

{{- define "flotilla.masterKeySecret" -}}
{{ .Values.masterKey.existingSecret | default (printf "%s-master-key" (include "flotilla.name" .)) }}
{{- end }}

{{/* The settings of the backup store, as YAML. */}}
{{- define "flotilla.store" -}}
{{- with .Values.backup }}
{{- if or .store .existingClaim }}
backup-store: {{ .store | default "/var/backups/flotilla" | quote }}
{{- end }}
{{- with .endpoint }}
s3-endpoint: {{ quote . }}
{{- end }}
{{- with .region }}
s3-region: {{ quote . }}
{{- end }}
{{- end }}
{{- end }}

{{/* flotilla.toml. A change of it restarts the pods, so nothing in it depends on the size. */}}
{{- define "flotilla.toml" -}}
http = "0.0.0.0:8000"
auth = true
tls-cert = "/etc/flotilla/tls/tls.crt"
tls-key = "/etc/flotilla/tls/tls.key"
{{- if gt (int .Values.processes) 1 }}
processes = {{ .Values.processes }}
{{- end }}
{{- if .Values.audit.enabled }}
audit-log = "/var/log/flotilla-audit"
{{- end }}
{{- if .Values.backup.encrypt }}
encrypt-backups = true
{{- end }}
{{- range $key, $value := merge (include "flotilla.store" . | fromYaml) .Values.options }}
{{ $key }} = {{ toJson $value }}
{{- end }}
{{- end }}

{{/* What the pods of the nodes and of the jobs share. */}}
{{- define "flotilla.podSpec" -}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ dict $key $value | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{- define "flotilla.container" -}}
{{ include "flotilla.image" . }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* The labels of a job's pod. The services and the disruption budget must not select it. */}}
{{- define "flotilla.jobLabels" -}}
app.kubernetes.io/part-of: flotilla
flotilla/job-of: {{ include "flotilla.name" . }}
{{- end }}

{{- define "flotilla.jobResources" -}}
resources:
  requests: {cpu: 50m, memory: 128Mi}
  limits: {memory: 512Mi}
{{- end }}

{{/* The arguments with which a job makes and renews the certificate. They are empty if others do that. */}}
{{- define "flotilla.certificateArgs" -}}
{{- if not (or .Values.tls.existingSecret .Values.tls.certManager.issuerRef) -}}
- --tls-secret={{ include "flotilla.tlsSecret" . }}
- --ca-secret={{ include "flotilla.name" . }}-ca
- --cluster={{ include "flotilla.clusterName" . }}
- --hosts={{ include "flotilla.hosts" . }}
{{- end }}
{{- end }}

{{- define "flotilla.secretsArgs" -}}
{{ include "flotilla.certificateArgs" . }}
{{- if not .Values.masterKey.existingSecret }}
- --master-key-secret={{ include "flotilla.masterKeySecret" . }}
{{- end }}
{{- end }}

{{/* The rules of a role that may do what "flotilla.secretsArgs" asks for. Kubernetes cannot limit `create` to names. */}}
{{- define "flotilla.secretsRules" -}}
{{- $name := include "flotilla.name" . -}}
- apiGroups: ['']
  resources: [secrets]
  verbs: [create]
- apiGroups: ['']
  resources: [secrets]
  resourceNames: [{{ $name }}-master-key]
  verbs: [get]
{{ include "flotilla.renewalRules" . }}
{{- end }}

{{- define "flotilla.renewalRules" -}}
{{- $name := include "flotilla.name" . -}}
- apiGroups: ['']
  resources: [secrets]
  resourceNames: [{{ $name }}-ca]
  verbs: [get]
- apiGroups: ['']
  resources: [secrets]
  resourceNames: [{{ $name }}-tls]
  verbs: [get, patch]
{{- end }}

{{/* The body of a RoleBinding whose role and account have its own name. The arguments are those of "flotilla.metadata". */}}
{{- define "flotilla.binding" -}}
{{- $name := print (include "flotilla.name" (first .)) (last .) -}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ (first .).Release.Namespace | quote }}}
{{- end }}

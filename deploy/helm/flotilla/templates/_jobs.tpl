{{/* A job cannot be changed, so its name has this id. */}}
{{- define "flotilla.planId" -}}
{{ list .Values .Chart.Version .Release.Revision | toJson | sha256sum | trunc 8 }}
{{- end }}

{{/* What the values ask of the jobs, as YAML. src/cli/kubernetes/plan.ts explains it. */}}
{{- define "flotilla.plan" -}}
{{- $name := include "flotilla.name" . -}}
id: {{ include "flotilla.planId" . | quote }}
name: {{ quote $name }}
endpoint: https://{{ include "flotilla.serviceHost" . }}:8000
podDomain: {{ include "flotilla.podDomain" . }}
{{ include "flotilla.fields" (pick .Values "size" "replicas") }}
replaceEmptyVolumes: {{ .Values.replaceEmptyVolumes }}
deleteDrainedClaims: {{ .Values.storage.deleteDrainedClaims }}
claims: {{ include "flotilla.claims" . | fromYamlArray | toJson }}
labels: {{ set (include "flotilla.stableLabels" . | fromYaml) "app.kubernetes.io/managed-by" "flotilla" | toJson }}
annotations: {{ merge (include "flotilla.keptAnnotations" . | fromYaml) .Values.commonAnnotations | toJson }}
masterKey:
  secret: {{ include "flotilla.masterKeySecret" . | quote }}
  isGenerated: {{ empty .Values.masterKey.existingSecret }}
tls:
  secret: {{ include "flotilla.tlsSecret" . | quote }}
  configMap: {{ $name }}-ca
  {{- if not (or .Values.tls.existingSecret .Values.tls.certManager.issuerRef) }}
  issuer:
    secret: {{ $name }}-ca
    cluster: {{ include "flotilla.clusterName" . | quote }}
    hosts: {{ include "flotilla.hosts" . | splitList "," | toJson }}
  {{- end }}
{{- $keys := list }}
{{- range $key, $value := .Values.accessKeys }}
{{- $own := dict "name" $key "secret" ($value.secretName | default (printf "%s-key-%s" $name $key)) }}
{{- $keys = append $keys (merge $own (pick $value "policy" "rate" "revoked" "serviceAccounts")) }}
{{- end }}
keys: {{ toJson $keys }}
region: {{ get .Values.options "auth-region" | default (get .Values.options "region") | default "local" | quote }}
{{- if .Values.backup.schedule.every }}
schedule: {{ toJson .Values.backup.schedule }}
{{- end }}
{{- end }}

{{/* The metadata of a job's pod. The services and the disruption budget must not select it. The arguments are `root` and `job`. */}}
{{- define "flotilla.jobPodMetadata" -}}
{{- $name := include "flotilla.name" .root }}
{{- $own := dict "app.kubernetes.io/name" (print $name "-job") "app.kubernetes.io/component" .job "flotilla/job-of" $name -}}
labels:
  {{- merge $own .root.Values.jobs.podLabels (include "flotilla.stableLabels" .root | fromYaml) | toYaml | nindent 2 }}
annotations:
  {{- merge (dict) .root.Values.jobs.podAnnotations (include "flotilla.podAnnotations" .root | fromYaml) | toYaml | nindent 2 }}
{{- end }}

{{- define "flotilla.jobPodSpec" -}}
{{ include "flotilla.podSpec" . }}
{{ include "flotilla.fields" (pick .Values.jobs "affinity") }}
restartPolicy: Never
{{- end }}

{{/* The spec of a job that runs `flotilla kubernetes JOB`. The arguments are `root`, `job`, `account`, and optionally `args`. */}}
{{- define "flotilla.jobSpec" -}}
{{- $root := .root -}}
# The command repeats what may pass, so its own failure is final. A pod that is evicted is replaced.
podFailurePolicy:
  rules:
    - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: 'True'}]}
    - {action: FailJob, onExitCodes: {containerName: {{ .job }}, operator: In, values: [1]}}
template:
  metadata:
    {{- include "flotilla.jobPodMetadata" . | nindent 4 }}
  spec:
    {{- include "flotilla.jobPodSpec" $root | nindent 4 }}
    serviceAccountName: {{ include "flotilla.name" $root }}{{ .account }}
    containers:
      - name: {{ .job }}
        {{- include "flotilla.container" $root | nindent 8 }}
        {{- include "flotilla.fields" (pick $root.Values.jobs "resources") | nindent 8 }}
        args:
          - kubernetes
          - {{ .job }}
          {{- range .args }}
          - {{ quote . }}
          {{- end }}
          - --plan
          - |-
            {{- /* Kubernetes would expand $(NAME). */}}
            {{- include "flotilla.plan" $root | fromYaml | toJson | replace "$" "$$" | nindent 12 }}
{{- end }}

{{/* An account with the rights of the jobs. The arguments are those of "flotilla.metadata". Kubernetes cannot limit `create` to names. */}}
{{- define "flotilla.jobAccount" -}}
{{- $name := include "flotilla.name" .root }}
{{- $plan := include "flotilla.plan" .root | fromYaml -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "flotilla.metadata" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "flotilla.metadata" . | nindent 2 }}
rules:
  - apiGroups: ['']
    resources: [configmaps, secrets]
    verbs: [create]
  - apiGroups: ['']
    resources: [configmaps]
    resourceNames: [{{ $name }}, {{ $plan.tls.configMap }}]
    verbs: [get, patch, delete]
  - apiGroups: ['']
    resources: [secrets]
    resourceNames: [{{ quote $plan.masterKey.secret }}, {{ quote $plan.tls.secret }}{{ with $plan.tls.issuer }}, {{ .secret }}{{ end }}]
    verbs: [get]
  {{- if $plan.tls.issuer }}
  - apiGroups: ['']
    resources: [secrets]
    resourceNames: [{{ $plan.tls.secret }}]
    verbs: [patch]
  {{- end }}
  {{- range $plan.keys }}
  - apiGroups: ['']
    resources: [secrets]
    resourceNames: [{{ quote .secret }}]
    verbs: [get, patch, delete]
  {{- end }}
  # The StatefulSet is replaced, without its pods, when its claim templates change.
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [create]
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ $name }}]
    verbs: [get, patch, delete]
  - apiGroups: ['']
    resources: [pods]
    verbs: [get, list, patch, delete]
  - apiGroups: ['']
    resources: [persistentvolumeclaims]
    verbs: [list, patch{{ if $plan.deleteDrainedClaims }}, delete{{ end }}]
  {{- if .isTakeover }}
  - apiGroups: ['']
    resources: [services]
    resourceNames: [{{ $name }}, {{ $name }}-peers, {{ $name }}-ready]
    verbs: [get, patch]
  - apiGroups: [batch]
    resources: [cronjobs]
    resourceNames: [{{ $name }}-renewal, {{ $name }}-drill]
    verbs: [get, patch]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    resourceNames: [{{ $name }}]
    verbs: [get, patch]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "flotilla.metadata" . | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}{{ .suffix }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}{{ .suffix }}, namespace: {{ quote .root.Release.Namespace }}}
{{- end }}

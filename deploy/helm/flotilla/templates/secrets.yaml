{{- /* The pod of a job that runs `flotilla kubernetes secrets`. The arguments are the root and those of the command. */ -}}
{{- define "flotilla.secretsPod" -}}
{{- $root := first . -}}
metadata:
  labels:
    {{- include "flotilla.jobLabels" $root | nindent 4 }}
spec:
  {{- include "flotilla.podSpec" $root | nindent 2 }}
  serviceAccountName: {{ include "flotilla.name" $root }}-secrets
  restartPolicy: Never
  containers:
    - name: secrets
      {{- include "flotilla.container" $root | nindent 6 }}
      {{- include "flotilla.jobResources" $root | nindent 6 }}
      args:
        - kubernetes
        - secrets
        {{- last . | trim | nindent 8 }}
{{- end }}
{{- $self := list . "-secrets" }}
{{- $renewal := include "flotilla.certificateArgs" . }}
{{- $creation := .Values.hooks | ternary "" (include "flotilla.secretsArgs" .) }}
{{- if or $renewal $creation -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "flotilla.metadata" $self | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "flotilla.metadata" $self | nindent 2 }}
rules:
  {{- include (empty $creation | ternary "flotilla.renewalRules" "flotilla.secretsRules") . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "flotilla.metadata" $self | nindent 2 }}
{{ include "flotilla.binding" $self }}
{{- end }}
{{- with $creation }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "flotilla.metadata" $self | nindent 2 }}
spec:
  # A job cannot be changed, so it must be gone before the next release is applied.
  ttlSecondsAfterFinished: 60
  template:
    {{- include "flotilla.secretsPod" (list $ .) | nindent 4 }}
{{- end }}
{{- with $renewal }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "flotilla.metadata" (list $ "-renewal") | nindent 2 }}
spec:
  # The certificate is renewed when a third of its year is left. The nodes read it without a restart.
  schedule: 17 3 * * *
  concurrencyPolicy: Replace
  successfulJobsHistoryLimit: 1
  jobTemplate:
    spec:
      template:
        {{- include "flotilla.secretsPod" (list $ .) | nindent 8 }}
{{- end }}

{{- define "flotilla.hook" -}}
annotations:
  helm.sh/hook: pre-install,pre-upgrade,pre-rollback
  helm.sh/hook-weight: {{ quote . }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
{{- if .Values.hooks }}
{{- $name := include "flotilla.name" . }}
{{- $self := list . "-prepare" -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "flotilla.metadata" $self | nindent 2 }}
  {{- include "flotilla.hook" 0 | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "flotilla.metadata" $self | nindent 2 }}
  {{- include "flotilla.hook" 0 | nindent 2 }}
rules:
  {{- if include "flotilla.secretsArgs" . }}
  {{- include "flotilla.secretsRules" . | nindent 2 }}
  {{- end }}
  # A lower size stops the drained pods, and deletes the claims of their removed nodes.
  - apiGroups: [apps]
    resources: [statefulsets, statefulsets/scale]
    resourceNames: [{{ $name }}]
    verbs: [get, patch]
  - apiGroups: ['']
    resources: [pods]
    verbs: [get]
  - apiGroups: ['']
    resources: [persistentvolumeclaims]
    verbs: [list, patch, delete]
  # Objects that kubectl has made are handed to Helm.
  - apiGroups: ['']
    resources: [configmaps, services]
    resourceNames: [{{ $name }}, {{ $name }}-peers]
    verbs: [get, patch]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    resourceNames: [{{ $name }}]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "flotilla.metadata" $self | nindent 2 }}
  {{- include "flotilla.hook" 1 | nindent 2 }}
{{ include "flotilla.binding" $self }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "flotilla.metadata" $self | nindent 2 }}
  {{- include "flotilla.hook" 2 | nindent 2 }}
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  # A job whose image was missing must not shrink the cluster long after its upgrade has failed.
  activeDeadlineSeconds: {{ add .Values.drainSeconds 300 }}
  template:
    metadata:
      labels:
        {{- include "flotilla.jobLabels" . | nindent 8 }}
    spec:
      {{- include "flotilla.podSpec" . | nindent 6 }}
      serviceAccountName: {{ $name }}-prepare
      restartPolicy: Never
      containers:
        - name: prepare
          {{- include "flotilla.container" . | nindent 10 }}
          {{- include "flotilla.jobResources" . | nindent 10 }}
          args:
            - kubernetes
            - prepare
            - {{ $name }}
            - --size={{ include "flotilla.size" . }}
            {{- if not .Values.size }}
            - --assumed
            {{- end }}
            - --replicas={{ .Values.replicas }}
            - --timeout={{ int .Values.drainSeconds }}s
            - {{ include "flotilla.toml" . | printf "--settings=%s" | quote }}
            - --endpoint=https://{{ include "flotilla.serviceHost" . }}:8000
            - --master-key=/etc/flotilla/master/master.key
            - --tls-ca=/etc/flotilla/tls/ca.crt
            {{- include "flotilla.secretsArgs" . | trim | nindent 12 }}
          volumeMounts:
            - {name: master-key, mountPath: /etc/flotilla/master, readOnly: true}
            - {name: tls, mountPath: /etc/flotilla/tls, readOnly: true}
      # Before the first install there are no secrets, and no cluster to ask.
      volumes:
        - name: master-key
          secret: {secretName: {{ include "flotilla.masterKeySecret" . }}, defaultMode: 0440, optional: true}
        - name: tls
          secret:
            secretName: {{ include "flotilla.tlsSecret" . }}
            items: [{key: ca.crt, path: ca.crt}]
            optional: true
{{- end }}

{{- $name := include "flotilla.name" . }}
{{- $size := include "flotilla.size" . | int }}
{{- $first := list }}
{{- $all := list }}
{{- range until $size }}
{{- $address := printf "%s-%d.%s:7000" $name . (include "flotilla.podDomain" $) }}
{{- $all = append $all $address }}
{{- if lt . (int $.Values.replicas) }}
{{- $first = append $first (printf "%s-%d=%s" $name . $address) }}
{{- end }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "flotilla.metadata" (list . "") | nindent 2 }}
data:
  flotilla.toml: |
    {{- include "flotilla.toml" . | nindent 4 }}
  # Only an empty node needs these, so a change restarts no pod. They are not in the file, where 0.6.0 could refuse them.
  initial-cluster: {{ join "," $first | quote }}
  join: {{ gt $size 1 | ternary (join "," $all) "" | quote }}
  replicas: {{ .Values.replicas | quote }}
  # A single pod with this option would wait for others instead of forming a cluster.
  replace-self: {{ and (gt $size 1) .Values.replaceEmptyVolumes | quote }}

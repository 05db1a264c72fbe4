{{- /* What the schema cannot see. These checks fail before anything has changed. */ -}}
{{- $name := include "flotilla.name" . }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,43}$" $name) }}
{{- fail (printf "%s must begin with a letter, and have no dot and at most 44 characters: choose another name for the release" $name) }}
{{- end }}

{{- $size := include "flotilla.size" . | int }}
{{- if and (eq (int .Values.replicas) 5) (lt $size 5) }}
{{- fail (printf "five replicas need five pods, and there are %d: set size, too" $size) }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $present := list }}
{{- range .spec.volumeClaimTemplates }}
{{- $present = append $present (printf "%s %s %s" .metadata.name .spec.resources.requests.storage (.spec.storageClassName | default "") | trim) }}
{{- end }}
{{- $wanted := list (printf "data %s %s" $.Values.storage.size $.Values.storage.className | trim) }}
{{- if and $.Values.audit.enabled $.Values.audit.persistent }}
{{- $wanted = append $wanted (printf "audit %s %s" $.Values.audit.size $.Values.storage.className | trim) }}
{{- end }}
{{- if ne (join ", " $present) (join ", " $wanted) }}
{{- $way := printf "run `kubectl --namespace %s delete statefulset %s --cascade=orphan`, which keeps the pods, and repeat the upgrade with size=%d" $.Release.Namespace $name (int .spec.replicas) }}
{{- /* Kubernetes tries to add the claim to the first running pod that lacks it, fails, and never gets to the further pods. */}}
{{- if gt (len $wanted) (len $present) }}
{{- $way = printf "%s. Right afterwards, delete the pods in ascending order, beginning with %s-0, each when the previous one is ready again. Until then, Kubernetes neither updates nor replaces the pods. audit.persistent=false needs none of this" $way $name }}
{{- end }}
{{- fail (printf "the pods have the claims (%s), which cannot change to (%s). Set the values storage and audit to match. Or %s" (join ", " $present) (join ", " $wanted) $way) }}
{{- end }}
{{- end }}

{{- /* A cluster that is taken over must not lose a setting such as its backup store unnoticed. */}}
{{- with lookup "v1" "ConfigMap" .Release.Namespace $name }}
{{- if not (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .) }}
{{- $kept := regexFindAll "(?m)^[a-z0-9-]+" (include "flotilla.toml" $) -1 | concat (list "initial-cluster" "initial-groups" "join" "replicas") }}
{{- if eq (int $.Values.processes) 1 }}
{{- $kept = append $kept "processes = 1" }}
{{- end }}
{{- range regexFindAll "(?m)^[a-z0-9-]+ *=.*" (dig "data" "flotilla.toml" "" .) -1 }}
{{- if not (or (has . $kept) (has (regexFind "^[a-z0-9-]+" .) $kept)) }}
{{- fail (printf "the ConfigMap %s has `%s`, which the values lack: set it there, or delete it from the ConfigMap" $name .) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

#!/usr/bin/env bash
# Gives the manifest and the chart to a Kubernetes API server of its own on loopback, which refuses unknown fields, invalid values and pods
# below the security standard "restricted". No pod runs. Instead, this script runs the command of the chart's job, with the job's own rights.
# Needs a build, the history of the repository, etcd, kube-apiserver, kubectl, helm and openssl, and five ports from $PORT on.
set -euo pipefail
cd "$(dirname "$0")/.."
hash etcd kube-apiserver kubectl helm openssl

port=${PORT:-16443}
store=http://127.0.0.1:$((port + 1))
work=$(mktemp -d)
trap '{ kill -9 $(jobs -p) || true; wait; } 2>/dev/null; rm -rf "$work"' EXIT

token=$(openssl rand -hex 16)
echo "$token,check,check,system:masters" >"$work/tokens"
openssl genrsa -out "$work/key" 2048
export KUBECONFIG=$work/config KUBECACHEDIR=$work/cache HELM_CACHE_HOME=$work/cache HELM_CONFIG_HOME=$work/helm HELM_DATA_HOME=$work/helm
install -m 600 /dev/stdin "$KUBECONFIG" <<END
{apiVersion: v1, kind: Config, current-context: check, contexts: [{name: check, context: {cluster: check, user: check, namespace: flotilla}}],
 users: [{name: check, user: {token: "$token"}}],
 clusters: [{name: check, cluster: {server: "https://127.0.0.1:$port", certificate-authority: "$work/apiserver.crt"}}]}
END

etcd --data-dir "$work/etcd" --listen-client-urls "$store" --advertise-client-urls "$store" \
  --listen-peer-urls "http://127.0.0.1:$((port + 2))" >>"$work/log" 2>&1 &
kube-apiserver --etcd-servers "$store" --bind-address 127.0.0.1 --secure-port "$port" --cert-dir "$work" \
  --advertise-address 127.0.0.1 --endpoint-reconciler-type none --service-cluster-ip-range 10.96.0.0/24 \
  --token-auth-file "$work/tokens" --authorization-mode RBAC --service-account-issuer check \
  --service-account-key-file "$work/key" --service-account-signing-key-file "$work/key" >>"$work/log" 2>&1 &

# The job asks this node. Its cluster has none of the last pods, which therefore need no drain.
node dist/cli/main.js keys master "$work/master.key" >/dev/null
node dist/cli/main.js start --node flotilla-0 --data "$work/data" --http "127.0.0.1:$((port + 3))" --peer "127.0.0.1:$((port + 4))" \
  --initial-cluster "flotilla-0=127.0.0.1:$((port + 4))" 2>>"$work/log" &

until kubectl get --raw /readyz >/dev/null 2>&1; do
  if ((SECONDS > 120)); then
    tail "$work/log"
    exit 1
  fi
  sleep 1
done

# run_job NAME: does what a kubelet and the controller of jobs would do.
run_job() {
  local args now outcome
  mapfile -d '' args < <(kubectl get job "$1" --output go-template='{{range (index .spec.template.spec.containers 0).args}}{{.}}{{"\x00"}}{{end}}')
  mkdir -p "$work/account" && cp "$work/apiserver.crt" "$work/account/ca.crt" && echo flotilla >"$work/account/namespace"
  kubectl create token "$1" >"$work/account/token"
  now=\"$(date -u +%FT%TZ)\"
  condition() { echo "{\"type\": \"$1\", \"status\": \"True\"}"; }
  outcome="\"completionTime\": $now, \"conditions\": [$(condition SuccessCriteriaMet), $(condition Complete)]"
  KUBERNETES_SERVICE_HOST=127.0.0.1 KUBERNETES_SERVICE_PORT=$port node dist/cli/main.js "${args[@]}" \
    --service-account "$work/account" --endpoint "http://127.0.0.1:$((port + 3))" --master-key "$work/master.key" --tls-ca "$work/apiserver.crt" ||
    outcome="\"conditions\": [$(condition FailureTarget), $(condition Failed)]"
  kubectl patch job "$1" --subresource status --type merge --patch "{\"status\": {\"startTime\": $now, $outcome}}" >/dev/null
}

# with_job NAME ARGUMENTS…: runs helm, and its job if it makes one.
with_job() {
  local job=$1-prepare helm
  kubectl delete job "$job" --ignore-not-found >/dev/null
  helm "${@:2}" >"$work/out" 2>&1 &
  helm=$!
  until kubectl get job "$job" >/dev/null 2>&1 || ! kill -0 $helm 2>/dev/null; do sleep 0.5; done
  if kill -0 $helm 2>/dev/null; then run_job "$job"; fi
  wait $helm || { cat "$work/out" && return 1; }
  ! grep -i 'warning' "$work/out"
}
upgrade() { with_job flotilla upgrade --install flotilla deploy/helm/flotilla "$@"; }

# expect WHAT EXPECTED ACTUAL
expect() {
  [[ $2 == "$3" ]] || { echo "FAILED: $1: $3 instead of $2" && exit 1; }
  echo "ok: $1"
}
# refused TEXT COMMAND…
refused() {
  if "${@:2}" >"$work/refusal" 2>&1 || ! grep -q -- "$1" "$work/refusal"; then echo "FAILED: not refused with: $1" && cat "$work/refusal" && exit 1; fi
  echo "ok: refused with: $1"
}
field() { kubectl get statefulset flotilla --output "jsonpath={$1}"; }
secrets() { kubectl get secret flotilla-master-key flotilla-ca flotilla-tls --output 'jsonpath={..data}' | sha256sum; }
apply() { kubectl apply --validate=strict --warnings-as-errors --filename "$1" >/dev/null; }
# claim NUMBER [MARK]
claim() {
  apply - <<END
---
{apiVersion: v1, kind: PersistentVolumeClaim, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}},
 metadata: {name: data-flotilla-$1, labels: {app.kubernetes.io/name: flotilla}, annotations: {${2:+flotilla/leaving: $2}}}}
END
}
released() { git show b6578436:deploy/kubernetes/flotilla.yaml; }

kubectl create namespace flotilla
kubectl label namespace flotilla pod-security.kubernetes.io/warn=restricted

released | apply -
apply deploy/kubernetes
expect 'the manifest replaces that of 0.6.0' 'RollingUpdate ' "$(field .spec.updateStrategy.type) $(field ..emptyDir)"
kubectl delete --filename deploy/kubernetes >/dev/null

released | sed 's/^  replicas: 3/  replicas: 4/; s/# processes = 4/processes = 4/' | apply -
kubectl scale statefulset flotilla --replicas 5
kubectl set env statefulset/flotilla EDITED=1
refused 'has `processes = 4`' upgrade --take-ownership
claim 0
refused 'restore the secret' upgrade --take-ownership --set processes=4
kubectl create secret generic flotilla-master-key --from-file "$work/master.key"
upgrade --take-ownership --set processes=4
expect 'a takeover keeps the size' 5 "$(field .spec.replicas)"
expect 'and nothing else of the manifest' '' "$(field ..emptyDir)$(field '..env[?(@.name=="EDITED")]')"

made=$(secrets) pods=$(field .spec.template)
upgrade --reuse-values --set size=7
expect 'a new size changes no pod' "7 $pods" "$(field .spec.replicas) $(field .spec.template)"
claim 7 empty
with_job flotilla rollback flotilla 2
expect 'a rollback lowers the size' 5 "$(field .spec.replicas)"
expect 'the job may delete a claim' data-flotilla-7 "$(kubectl get pvc --output 'jsonpath={.items[?(@.metadata.deletionTimestamp)].metadata.name}')"
kubectl scale statefulset flotilla --replicas 3
upgrade --reuse-values --set size=6
expect 'Helm sets the size after the job and kubectl have scaled' 6 "$(field .spec.replicas)"
refused 'cannot change to' upgrade --set storage.size=30Gi
refused 'in ascending order' upgrade --set audit.enabled=true
helm uninstall flotilla
upgrade
expect 'the secrets outlive upgrades, a rollback and an uninstall' "$made" "$(secrets)"

with_job other-flotilla install other deploy/helm/flotilla --values test/deploy/all-values.yaml --set monitoring.enabled=false
expect 'a second release has other pods' other-flotilla "$(kubectl get service other-flotilla --output 'jsonpath={.spec.selector.*}')"

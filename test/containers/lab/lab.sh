#!/usr/bin/env bash
# A Docker engine and a Kubernetes cluster with real kubelets, whose machines are sets of namespaces. It needs root, Debian 12 with
# iptables, micromamba, and control groups of version 1. It installs nothing on the host. After `prepare`, nothing has a route outwards,
# and the host's kernel settings and all its files except those in $WORK are read-only.
#
#   WORK=FOLDER lab.sh prepare | up | down      fetches the programs; makes the outer namespaces; ends everything in them
#   WORK=FOLDER lab.sh inside COMMAND…          runs kubectl, helm, docker or a further step of this script there
set -euo pipefail
self=$(realpath "$0")
PROJECT=$(realpath "$(dirname "$self")/../../..")
export WORK=${WORK:?must name a scratch folder}
RUN=$WORK/run
MACHINES=5

# await SECONDS COMMAND…
await() {
  local end=$((SECONDS + $1)) && shift
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < end)) || { echo "timed out waiting for: $*" >&2 && exit 1; }
    sleep 0.5
  done
}

# daemon LOG COMMAND…
daemon() { setsid -f "${@:2}" </dev/null >>"$RUN/$1.log" 2>&1; }

for part in packages namespaces docker kubernetes; do source "$(dirname "$self")/$part.sh"; done
"$@"

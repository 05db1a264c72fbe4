# The control plane and the machines m1 to m5, in the zones a, b, c, a and b. These steps run inside.

ZONES=(a b c)

cluster() {
  local i
  control_plane
  unpack_images
  await 180 kubectl get --raw /readyz
  daemon controllers kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 \
    --flex-volume-plugin-dir /run/flex --service-account-private-key-file "$RUN/accounts.key" --root-ca-file "$RUN/pki/apiserver.crt"
  daemon scheduler kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0
  # Clients in this namespace reach services as pods do. No rule of Docker may drop what the machines send each other.
  iptables -P FORWARD ACCEPT && ip route add $SERVICES dev machines
  proxy lab "$(address 1)"
  printf '. {\nbind %s\nkubernetes cluster.local in-addr.arpa {\nkubeconfig %s lab\nttl 30\n}\ncache 30\n}\n' "$(address 1)" "$KUBECONFIG" >"$RUN/Corefile"
  daemon dns coredns -conf "$RUN/Corefile"
  kubectl apply --filename - <<'END'
{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer,
 allowVolumeExpansion: true,
 metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}
END
  for i in $(seq $MACHINES); do
    mkdir -p "$RUN/m$i/var/lib" && cp -al "$RUN/unpacked" "$RUN/m$i/var/lib/containerd"
    (cd "$RUN/unpacked" && find . -maxdepth 2 -name '*.db' -exec cp --remove-destination {} "$RUN/m$i/var/lib/containerd/{}" \;)
    boot "m$i"
  done
  # The logs are deleted with the lab.
  (await 180 kubectl wait --for condition=Ready $(seq -f node/m%g $MACHINES)) || { tail -n 5 "$RUN"/m*-kubelet.log >&2; exit 1; }
}

# One token serves all components. The service accounts of pods have only the rights that their roles give them.
control_plane() {
  local token store=http://127.0.0.1:2379
  token=$(openssl rand -hex 16)
  echo "$token,admin,admin,system:masters" >"$RUN/tokens" && openssl genrsa -out "$RUN/accounts.key" 2048
  daemon etcd etcd --data-dir "$RUN/etcd" --unsafe-no-fsync --listen-client-urls $store --advertise-client-urls $store
  daemon apiserver kube-apiserver --etcd-servers $store --advertise-address "$(address 1)" --cert-dir "$RUN/pki" --token-auth-file "$RUN/tokens" \
    --service-cluster-ip-range $SERVICES --authorization-mode RBAC --kubelet-preferred-address-types InternalIP \
    --service-account-issuer https://kubernetes.default.svc.cluster.local \
    --service-account-key-file "$RUN/accounts.key" --service-account-signing-key-file "$RUN/accounts.key"
  install -m 600 /dev/stdin "$KUBECONFIG" <<END
{apiVersion: v1, kind: Config, current-context: lab, contexts: [{name: lab, context: {cluster: lab, user: admin}}],
 users: [{name: admin, user: {token: "$token"}}],
 clusters: [{name: lab, cluster: {server: "https://$API", certificate-authority: "$RUN/pki/apiserver.crt"}}]}
END
}

# proxy NAME ADDRESS: the table of connections belongs to the whole host, so kube-proxy must leave its size and timeouts alone.
proxy() {
  daemon "$1-proxy" kube-proxy --bind-address "$2" --kubeconfig "$KUBECONFIG" --proxy-mode iptables --cluster-cidr $PODS --oom-score-adj 0 \
    --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
}

# boot MACHINE
boot() {
  local i=${1#m}
  "$self" start "$1"
  ip link delete "$1" 2>/dev/null || :
  ip link add "$1" type veth peer name eth0 address "02:00:00:00:00:0$i" netns "$(<"$RUN/$1.pid")" && ip link set "$1" master machines up
  ip route replace "$(pods_of "$i")" via "$(address "1$i")"
  "$self" on "$1" "$self" machine "$i"
}

# halt MACHINE: this is like a loss of power, except that the page cache survives. The link goes first, so that no connection is reset.
halt() { ip link set "$1" down && kill -9 "$(<"$RUN/$1.pid")"; }

machine() {
  local home=$RUN/m$1 other
  ip address add "$(address "1$1")/$BITS" dev eth0 $AT_ONCE && ip link set eth0 up && ip route add $SERVICES dev eth0
  for other in $(seq $MACHINES); do [[ $other == "$1" ]] || ip route add "$(pods_of "$other")" via "$(address "1$other")"; done
  mkdir -p "$home/cni"
  cat >"$home/cni/pods.conflist" <<END
{"cniVersion": "0.4.0", "name": "pods",
 "plugins": [{"type": "ptp", "ipam": {"type": "host-local", "subnet": "$(pods_of "$1")", "routes": [{"dst": "$ALL"}]}}]}
END
  # Without CAP_SYS_RESOURCE, no process may lower its oom_score_adj, so none is asked to.
  cat >"$home/containerd.toml" <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:local"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {bin_dir = "$WORK/deb/usr/lib/cni", conf_dir = "$home/cni"}
END
  # A kubelet would read a file that begins with a brace as JSON.
  cat >"$home/kubelet.yaml" <<END
---
{apiVersion: kubelet.config.k8s.io/v1beta1, kind: KubeletConfiguration, cgroupDriver: cgroupfs, failCgroupV1: false,
 protectKernelDefaults: true, oomScoreAdj: 0, maxOpenFiles: $(ulimit -Hn), volumePluginDir: /run/flex,
 containerRuntimeEndpoint: "unix:///run/containerd/containerd.sock", clusterDNS: ["$(address 1)"], clusterDomain: cluster.local,
 authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}, authorization: {mode: AlwaysAllow},
 imageGCHighThresholdPercent: 100, evictionHard: {memory.available: 10Mi}}
END
  daemon "m$1-containerd" containerd --config "$home/containerd.toml"
  # A kubelet exits until containerd has initialized its CRI, of which `ctr` shows nothing. It is restarted, as systemd would do.
  daemon "m$1-kubelet" sh -c 'until "$@"; do sleep 1; done' restart \
    kubelet --config "$home/kubelet.yaml" --kubeconfig "$KUBECONFIG" --node-ip "$(address "1$1")" \
    --housekeeping-interval 30s --node-labels "topology.kubernetes.io/zone=${ZONES[($1 - 1) % 3]}"
  proxy "m$1" "$(address "1$1")"
}

# volume MACHINE: offers an empty local volume there. Like a new file system, it belongs to root and has lost+found.
volume() {
  local name
  name=$1-$(openssl rand -hex 4)
  install -d -m 755 "$RUN/$1/var/disks/$name" && install -d -m 700 "$RUN/$1/var/disks/$name/lost+found"
  kubectl create --filename - <<END
{apiVersion: v1, kind: PersistentVolume, metadata: {name: $name},
 spec: {capacity: {storage: 20Gi}, accessModes: [ReadWriteOnce], storageClassName: local, local: {path: /var/disks/$name},
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$1]}]}]}}}}
END
}

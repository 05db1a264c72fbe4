# The Docker engine. These steps run inside.

WITHOUT_PLUGINS='disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]'

engine() {
  local base
  printf 'version = 2\nroot = "/var/lib/containerd"\n%s\n' "$WITHOUT_PLUGINS" >"$RUN/containerd.toml"
  daemon containerd containerd --config "$RUN/containerd.toml"
  await 60 ctr version
  daemon dockerd dockerd --containerd /run/containerd/containerd.sock --exec-opt native.cgroupdriver=cgroupfs
  await 90 docker info
  for base in "$WORK"/bases/*; do
    tar -C "$base" -c . | docker import --change 'ENV PATH=/usr/local/bin:/usr/bin:/bin' - "node:${base##*/}"
  done
  printf 'FROM %s\nUSER 65535\nENTRYPOINT ["sleep", "infinity"]\n' "$(base_image "$PROJECT")" | docker build --quiet --tag pause:local -
}

# save_images IMAGE…: the machines will have only these.
save_images() { docker save --output "$WORK/images.tar" pause:local "$@"; }

# Unpacks the images once. The machines get hard links to the files.
unpack_images() {
  local socket=/run/unpack.sock
  printf 'version = 2\nroot = "%s/unpacked"\nstate = "/run/unpack"\n%s\n[grpc]\naddress = "%s"\n' "$RUN" "$WITHOUT_PLUGINS" $socket >"$RUN/unpack.toml"
  containerd --config "$RUN/unpack.toml" >>"$RUN/unpack.log" 2>&1 &
  await 60 ctr --address $socket version
  ctr --address $socket --namespace k8s.io images import "$WORK/images.tar"
  kill $! && { wait $! || :; }
}

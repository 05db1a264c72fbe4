# Unpacks the programs, and the files of the base images, into $WORK. No package is installed, so that none starts a service.

# unpack FOLDER PACKAGE…
unpack() {
  local files one
  files=$(mktemp -d) && chmod 777 "$files"
  (cd "$files" && apt-get download -qq "${@:2}")
  for one in "$files"/*.deb; do dpkg -x "$one" "$1"; done
  rm -r "$files"
}

CONDA=(micromamba create --yes --quiet --override-channels --channel conda-forge)

# prepare FOLDER…: each of them has the sources of an image.
prepare() {
  local source
  mkdir -p "$WORK/lock" && chmod 755 "$WORK"
  [[ -x $WORK/deb/usr/sbin/dockerd ]] || unpack "$WORK/deb" docker.io containerd runc containernetworking-plugins conntrack
  [[ -x $WORK/conda/bin/kubelet ]] ||
    "${CONDA[@]}" --prefix "$WORK/conda" kubernetes-{server,node,client}=1.34 kubernetes-helm etcd coredns docker-compose minio-server
  [[ -x $WORK/helm3/bin/helm ]] || "${CONDA[@]}" --prefix "$WORK/helm3" kubernetes-helm=3.18
  for source in "$@"; do prepare_base "$source"; done
}

# prepare_base FOLDER: no registry is used. In place of the base image that this Dockerfile names, there are Debian's C library and shell,
# conda-forge's Node.js of the same version, and a cache from which `npm ci` works offline.
prepare_base() {
  local image base
  image=$(base_image "$1") && base=$WORK/bases/${image#node:}
  install -d -m 755 "$base"
  [[ -x $base/bin/dash ]] || unpack "$base" libc6 libgcc-s1 dash coreutils libselinux1 libpcre2-8-0 libacl1 libattr1 libgmp10 tar netbase
  [[ -x $base/usr/local/bin/node ]] || "${CONDA[@]}" --prefix "$base/usr/local" --relocate-prefix /usr/local "nodejs=${image//[^0-9]/}"
  install -d -m 1777 "$base/tmp" && install -d "$base/root"
  echo 'root:x:0:0:root:/root:/bin/sh' >"$base/etc/passwd" && echo 'root:x:0:' >"$base/etc/group"
  echo 'hosts: files dns' >"$base/etc/nsswitch.conf"
  printf 'offline=true\nupdate-notifier=false\nregistry=%s\n' "$(npm config get registry)" >"$base/root/.npmrc"
  cp "$1"/package{,-lock}.json "$WORK/lock"
  (cd "$WORK/lock" && npm ci --ignore-scripts --no-audit --no-fund --cache "$base/root/.npm" --loglevel error && rm -rf node_modules)
}

# base_image FOLDER
base_image() { sed -n 's/^ARG NODE_IMAGE=//p' "$1/deploy/Dockerfile"; }

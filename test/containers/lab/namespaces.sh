# The outer set of namespaces, `lab`, holds Docker, the control plane, the clients and a bridge without a default route. Each machine is a
# further set inside it.

CONTROLLERS='cpu cpuacct cpuset memory devices freezer blkio pids systemd'

# descend NAME: makes control groups below the present ones, so that the caller's limits still hold, enters them, and prints their paths.
descend() {
  local controller own
  for controller in $CONTROLLERS; do
    own=/sys/fs/cgroup/$controller$(sed -nE "s/^[0-9]+:([a-z_]+,)*(name=)?$controller(,[a-z_]+)*://p" /proc/self/cgroup)
    [[ -f $own/cgroup.procs ]] || { echo "the controller $controller has no control groups of version 1" >&2 && exit 1; }
    mkdir -p "$own/$1"
    [[ $controller != cpuset ]] || { cat "$own/cpuset.cpus" >"$own/$1/cpuset.cpus" && cat "$own/cpuset.mems" >"$own/$1/cpuset.mems"; }
    echo $$ >"$own/$1/cgroup.procs"
    echo "$own/$1"
  done
}

# isolate NAME: shows the new namespaces only their own control groups, /run and /var, and makes the kernel's settings read-only.
isolate() {
  local home=$RUN/$1 controller setting file
  hostname "$1" && ip link set lo up
  mount -t sysfs -o ro sysfs /sys && mount -t tmpfs -o mode=755 tmpfs /sys/fs/cgroup
  for controller in $CONTROLLERS; do
    mkdir "/sys/fs/cgroup/$controller" && mount -t cgroup -o "${controller/systemd/none,name=systemd}" cgroup "/sys/fs/cgroup/$controller"
  done
  mkdir -p "$home"/{var/lib,var/log,var/tmp,etc,etc-work} && ln -sfn /run "$home/var/run"
  mount -t tmpfs tmpfs /run && mount --bind "$home/var" /var
  [[ $1 != lab ]] || mount -t overlay -o "lowerdir=/etc,upperdir=$home/etc,workdir=$home/etc-work" overlay /etc
  mount --bind /proc/sys /proc/sys && mount --bind /proc/sys/net /proc/sys/net && mount -o remount,bind,ro /proc/sys
  # A kubelet would set these for the whole host. It is shown plain files with the values that it wants instead.
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1; do
    file=$home/$(basename "${setting%=*}")
    echo "${setting#*=}" >"$file" && mount --bind "$file" "/proc/sys/${setting%=*}"
  done
  mount --make-rshared /
  echo 1 >/proc/sys/net/ipv4/ip_forward
  [[ $FAMILY == 4 ]] || { echo 1 >/proc/sys/net/ipv6/conf/all/forwarding && echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad; }
}

# start NAME [GROUP]: makes the namespaces. All their processes and mounts end with their first process.
start() {
  descend "${2:-$1}" >"$RUN/$1.groups"
  rm -f "$RUN/$1.ready"
  setsid unshare --pid --fork --kill-child --mount-proc --net --mount --uts --ipc --cgroup "$self" first "$1" </dev/null >>"$RUN/$1.log" 2>&1 &
  await 60 test -e "$RUN/$1.ready"
  pgrep --parent $! >"$RUN/$1.pid"
}

first() {
  [[ $1 != lab ]] || { mount --bind "$WORK" "$WORK" && mount -o remount,bind,ro /; }
  isolate "$1"
  touch "$RUN/$1.ready"
  # The first process of a namespace has to reap the orphans.
  while :; do sleep 3600 & wait || :; done
}

# on NAME COMMAND…
on() {
  local group
  while read -r group; do echo $$ >"$group/cgroup.procs"; done <"$RUN/$1.groups"
  exec nsenter --target "$(<"$RUN/$1.pid")" --pid --net --mount --uts --ipc --cgroup --wdns="$PROJECT" -- "${@:2}"
}

inside() {
  exec env -i WORK="$WORK" FAMILY="$FAMILY" HOME="$RUN/home" TMPDIR="$RUN/tmp" KUBECONFIG="$RUN/kubeconfig" \
    PATH="$RUN/bin:$WORK/deb/usr/sbin:$WORK/deb/usr/bin:$WORK/conda/bin:$(dirname "$(command -v node)"):/usr/sbin:/usr/bin:/sbin:/bin" \
    AWS_EC2_METADATA_DISABLED=true DOCKER_CLI_HINTS=false "$self" on lab "$@"
}

up() {
  # An interrupted `down` leaves files behind, among which a machine would not find its images.
  [[ -e $RUN/lab.groups ]] || rm -rf "$RUN"
  mkdir -p "$RUN"/{home,tmp,bin}
  printf '#!/bin/sh\nexec node "%s/dist/cli/main.js" "$@"\n' "$PROJECT" >"$RUN/bin/flotilla" && chmod +x "$RUN/bin/flotilla"
  ln -sf "$self" "$RUN/bin/lab" && ln -sf "$WORK/helm3/bin/helm" "$RUN/bin/helm3"
  "$self" start lab "flotilla-containers-$$"
  # Without a MAC address of its own, the bridge takes the lowest one of its ports, so that a machine that boots may cut the others off.
  "$self" inside sh -ec "rm -f /etc/resolv.conf /etc/hosts; echo nameserver $(address 1) >/etc/resolv.conf; echo 127.0.0.1 localhost >/etc/hosts
    ip link add machines address 02:00:00:00:01:00 type bridge; ip address add $(address 1)/$BITS dev machines $AT_ONCE; ip link set machines up"
}

# Keeps only the logs of the daemons, in $WORK/logs.
down() {
  [[ -e $RUN/lab.groups ]] || return 0
  local pid group
  pid=$(cat "$RUN/lab.pid" 2>/dev/null || true)
  if [[ $pid ]] && grep -qa 'first.lab' "/proc/$pid/cmdline" 2>/dev/null; then kill -9 "$pid" && await 120 test ! -e "/proc/$pid"; fi
  while read -r group; do [[ ! -d $group ]] || await 30 find "$group" -depth -type d -delete; done <"$RUN/lab.groups"
  rm -rf "$WORK/logs" && mkdir "$WORK/logs" && find "$RUN" -maxdepth 1 -name '*.log' -exec mv -t "$WORK/logs" {} + && rm -rf "$RUN"
}

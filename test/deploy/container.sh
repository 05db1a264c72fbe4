#!/bin/sh
# unshare --mount sh container.sh ROOT USER:GROUP [SOURCE:TARGET:ro|rw]... -- COMMAND...
# Runs a command as a container engine would: without privileges, in a read-only root that has this machine's /usr and the given mounts.
set -eu
root=$1
user=$2
shift 2

bind() {
  mkdir -p "$(dirname "$root$2")"
  if [ -d "$1" ]; then mkdir -p "$root$2"; else touch "$root$2"; fi
  mount --bind -o "$3" "$1" "$root$2"
}

umask 022
mount -t tmpfs -o mode=755 root "$root"
for path in /usr /lib /lib64 /dev/null; do
  if [ -e $path ]; then bind $path $path ro; fi
done
mkdir "$root/proc"
mount --rbind /proc "$root/proc"
while [ "$1" != -- ]; do
  rest=${1#*:}
  bind "${1%%:*}" "${rest%:*}" "${rest#*:}"
  shift
done
shift
mount -o remount,ro "$root"
# Only the steps that build an image run as root.
if [ "$user" = 0:0 ]; then exec chroot "$root" "$@"; fi
exec chroot "$root" setpriv --reuid "${user%:*}" --regid "${user#*:}" --clear-groups --no-new-privs --bounding-set -all \
  --pdeathsig keep "$@"

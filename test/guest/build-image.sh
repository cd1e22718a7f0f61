#!/usr/bin/env bash
# Builds the guests' disk and kernel in .runtimes/guest, unless this version of the script has already done so. Needs root.
# The disk has Debian with systemd, Docker and etcd's package. No service starts during the build.
set -euo pipefail
cd "$(dirname "$0")/../.."

image=.runtimes/guest
recipe=test/guest/build-image.sh
if cmp -s "$recipe" "$image/recipe"; then exit; fi

root=$(mktemp -d)
trap 'rm -rf --one-file-system "$root"' EXIT
chmod 755 "$root"
mkdir -p "$root/etc/dpkg/dpkg.cfg.d"
printf '%s\n' force-unsafe-io path-exclude=/usr/share/{doc,locale}/'*' >"$root/etc/dpkg/dpkg.cfg.d/guest"
unshare --mount debootstrap --variant=minbase trixie "$root" >/dev/null

# The stand-in for the Dockerfile's base images, since a guest cannot pull them.
tar -cf "$root/srv/base-image.tar" -C "$root" --exclude={./srv,./usr/share,./var/cache,./var/lib,gconv,'perl*','*apt*'} .

install /dev/stdin "$root/usr/sbin/policy-rc.d" <<<$'#!/bin/sh\nexit 101'
DEBIAN_FRONTEND=noninteractive unshare --pid --fork --root="$root" --mount-proc bash -ec '
  apt-get install --yes --no-install-recommends systemd-sysv dbus udev kmod e2fsprogs sudo curl procps iproute2 \
    etcd-server etcd-client docker.io docker-cli docker-buildx docker-compose iptables libatomic1
  systemctl disable etcd containerd docker docker.socket
  systemctl mask getty.target timers.target e2scrub_reap systemd-logind
  cd /srv
  apt-get download etcd-server
  # Installing the kernel would build an initial RAM disk, which is slow and not needed to boot from NVMe.
  cd /tmp
  apt-get download "$(apt-cache depends linux-image-cloud-amd64 | grep -om1 "linux-image-[0-9].*")"
  dpkg-deb --fsys-tarfile linux-image-*.deb | tar -x -C / ./boot ./usr/lib/modules
  depmod "$(ls /usr/lib/modules)"
  rm -rf /tmp/* /var/cache/apt/archives/*.deb /var/lib/apt/lists/* /usr/sbin/policy-rc.d
' >/dev/null

echo guest >"$root/etc/hostname"
echo '127.0.0.1 localhost guest' >"$root/etc/hosts"
echo 'nameserver 127.0.0.1' >"$root/etc/resolv.conf"
echo '/dev/vda /input ext4 ro' >"$root/etc/fstab"
printf '%s\n' '[Service]' 'User=root' 'ExecStart=/bin/bash /input/agent.sh' >"$root/etc/systemd/system/agent.service"
ln -s ../agent.service "$root/etc/systemd/system/multi-user.target.wants/"

rm -rf "$image"
mkdir -p "$image"
mv "$root"/boot/vmlinuz-* "$image/kernel"
mkfs.ext4 -q -d "$root" "$image/disk" 8G
cp "$recipe" "$image/recipe"

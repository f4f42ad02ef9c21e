#!/bin/sh
# Makes the users. Nothing is started or restarted: the first start of a node decides which cluster it belongs to, and
# the nodes of a cluster must restart one after the other.
set -e

for user in holdfast holdfast-job holdfast-serve; do
  getent group "$user" >/dev/null || groupadd --system "$user"
  getent passwd "$user" >/dev/null ||
    useradd --system --gid "$user" --home-dir "/var/lib/$user" --no-create-home --shell /usr/sbin/nologin "$user"
done

if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  if systemctl is-active --quiet holdfastd.service; then
    echo "holdfastd still runs the old build. Restart one node after the other: /usr/share/doc/holdfast/guides/upgrades.md"
  fi
fi

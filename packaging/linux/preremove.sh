#!/bin/sh
# Stops the services when the package is removed (dpkg says remove, rpm says 0), not when it is upgraded.
set -e

case $1 in remove | 0) ;; *) exit 0 ;; esac
if [ -d /run/systemd/system ]; then
  systemctl stop 'holdfast-job@*.service' 'holdfast-serve@*.service' holdfastd.service || true
fi

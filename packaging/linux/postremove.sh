#!/bin/sh
# The data of the node and the users that own it stay, also on a purge: it may be the last copy of a cluster's state.
set -e

case $1 in
  purge | 0) rm -f /etc/systemd/system/*.wants/holdfastd.service /etc/systemd/system/*.wants/holdfast-job@*.service /etc/systemd/system/*.wants/holdfast-serve@*.service ;;
esac
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
fi

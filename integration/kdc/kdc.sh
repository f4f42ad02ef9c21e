#!/usr/bin/env bash
# kdc.sh - a Kerberos realm on 127.0.0.1, from Debian's krb5-kdc. Nothing is installed: packages are unpacked into a cache.
set -euo pipefail

usage() {
  cat <<'U'
usage: kdc.sh up --dir D --port P PRINCIPAL...    a realm with these principals, and D/krb5.conf; D/NAME.keytab has the
                                                  keys of NAME, NAME/HOST or NAME/HOST@REALM
       kdc.sh down --dir D                        ends it
       kdc.sh fetch                               download only
The realm is HOLDFAST.TEST. env: KDC_SH_CACHE
U
}

say() { printf '%s\n' "$*" >&2; }
die() { say "kdc.sh: $*"; exit 1; }

REALM=HOLDFAST.TEST
CACHE=${KDC_SH_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/kdc-sh}
PACKAGES=(krb5-kdc krb5-admin-server libkadm5srv-mit12 libkdb5-10 libgssrpc4 libverto1 libverto-libev1 libev4)

fetch() {
  [ -e "$CACHE/.complete" ] && return
  command -v apt-get >/dev/null || die "Debian's apt-get is needed"
  mkdir -p "$CACHE"
  (
    flock 9
    [ -e "$CACHE/.complete" ] && exit 0
    rm -rf "$CACHE/packages" && mkdir "$CACHE/packages" && cd "$CACHE/packages"
    download() { apt-get -qq download "${PACKAGES[@]}" 2>"$CACHE/log"; }
    # The lists may be older than the archive. Only root may write new ones.
    download || { [ "$(id -u)" = 0 ] && apt-get -qq update && download; } ||
      { cat "$CACHE/log" >&2; die "the packages were not found; try apt-get update"; }
    for deb in ./*.deb; do dpkg-deb --extract "$deb" .; done
    rm -f ./*.deb
    touch "$CACHE/.complete"
  ) 9>"$CACHE/.lock"
}

# with PROGRAM ARGS...: a program of the packages, with their libraries and this realm
with() {
  local program=$1 libraries
  shift
  libraries=$(dirname "$(find "$CACHE/packages" -name 'libkdb5.so*' | head -n 1)")
  LD_LIBRARY_PATH=$libraries KRB5_CONFIG=$DIR/krb5.conf KRB5_KDC_PROFILE=$DIR/kdc.conf exec ${DETACH:-} "$CACHE/packages/usr/sbin/$program" "$@"
}

up() {
  local principal name n plugins
  fetch
  mkdir -p "$DIR"
  plugins=$(dirname "$(find "$CACHE/packages" -name db2.so | head -n 1)")
  cat >"$DIR/krb5.conf" <<C
[libdefaults]
  default_realm = $REALM
  dns_lookup_kdc = false
  dns_lookup_realm = false
  dns_canonicalize_hostname = false
  rdns = false
  udp_preference_limit = 1
[realms]
  $REALM = {
    kdc = 127.0.0.1:$PORT
  }
[domain_realm]
  localhost = $REALM
[dbmodules]
  db_module_dir = $plugins
C
  # TCP only: a test reserves its port by holding the UDP port of the same number.
  cat >"$DIR/kdc.conf" <<C
[kdcdefaults]
  kdc_listen = ""
  kdc_tcp_listen = 127.0.0.1:$PORT
[realms]
  $REALM = {
    database_name = $DIR/principal
    key_stash_file = $DIR/stash
    supported_enctypes = aes256-cts:normal aes128-cts:normal
  }
[logging]
  kdc = FILE:$DIR/kdc.log
C
  (with kdb5_util create -s -r "$REALM" -P "$(head -c16 /dev/urandom | base64)") >"$DIR/create.log" 2>&1 || { cat "$DIR/create.log" >&2; die "no database"; }
  for principal in "$@"; do
    name=${principal%%[/@]*}
    (with kadmin.local -r "$REALM" -q "addprinc -randkey $principal") >>"$DIR/create.log" 2>&1
    (with kadmin.local -r "$REALM" -q "ktadd -k $DIR/$name.keytab $principal") >>"$DIR/create.log" 2>&1
    [ -s "$DIR/$name.keytab" ] || { cat "$DIR/create.log" >&2; die "no keytab of $principal"; }
  done
  (DETACH=setsid with krb5kdc -n -r "$REALM" </dev/null >>"$DIR/create.log" 2>&1) &
  echo $! >"$DIR/pid"
  for ((n = 0; n < 200; n++)); do
    (exec 3<>"/dev/tcp/127.0.0.1/$PORT") 2>/dev/null && return
    kill -0 "$(<"$DIR/pid")" 2>/dev/null || break
    sleep 0.05
  done
  cat "$DIR/create.log" "$DIR/kdc.log" >&2
  die "the KDC does not answer at 127.0.0.1:$PORT"
}

down() {
  local pid
  [ -s "$DIR/pid" ] || return 0
  pid=$(<"$DIR/pid")
  if [ -r "/proc/$pid/cmdline" ] && tr '\0' ' ' <"/proc/$pid/cmdline" | grep -q krb5kdc; then kill "$pid"; fi
  rm -f "$DIR/pid"
}

[ $# -ge 1 ] || { usage; exit 2; }
CMD=$1 DIR='' PORT='' REST=()
shift
while [ $# -gt 0 ]; do
  case $1 in
    --dir) DIR=$2; shift 2 ;;
    --port) PORT=$2; shift 2 ;;
    *) REST+=("$1"); shift ;;
  esac
done
case $CMD in
  up) [ -n "$DIR" ] && [ -n "$PORT" ] || { usage; exit 2; }; up "${REST[@]}" ;;
  down) [ -n "$DIR" ] || { usage; exit 2; }; down ;;
  fetch) fetch ;;
  *) usage; exit 2 ;;
esac

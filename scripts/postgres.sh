#!/usr/bin/env bash
# Prints the directory with the programs of PostgreSQL and PgBouncer, build/postgres/bin, and puts them there on first use.
#
# They are the distribution's packages, unpacked and not installed: no user, no service, and no root. The upstream versions
# are pinned; their revision is the newest that the archive has, since older ones leave it. On a machine without these
# packages, the directory has links to the installed programs.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# PostgreSQL and PgBouncer of Debian 12 and 13, and of Ubuntu 24.04 and 22.04.
versions=('15 1.18' '17 1.24' '16 1.22' '14 1.16')
programs=(initdb pg_ctl pg_dump pg_restore pgbench postgres psql pgbouncer)
dir=$PWD/build/postgres

# apt runs apt-get with package lists of its own, which any user may update.
apt() {
  apt-get -q -o Dir::State::Lists="$tmp/lists" -o Dir::Cache="$tmp" -o Debug::NoLocking=true -o APT::Sandbox::User="$(id -un)" "$@"
}

# download fetches the first pair of versions that the archive has, and the libraries that this machine lacks.
download() {
  local pair packages plan libraries
  mkdir -p "$tmp/lists/partial" "$tmp/archives/partial"
  apt update || true # a source that fails may not be the one with these packages
  for pair in "${versions[@]}"; do
    packages=("postgresql-${pair% *}" "postgresql-client-${pair% *}" "pgbouncer=${pair#* }.*")
    plan=$(apt install --simulate --no-install-recommends "${packages[@]}") || continue
    # Only the compiler of queries, which is removed below, needs LLVM.
    mapfile -t libraries < <(awk '$1 == "Inst" && $2 ~ /^lib/ && $2 !~ /llvm|z3|perl|^libc6|^libc-(bin|dev|l10n)/ { print $2 }' <<<"$plan")
    (cd "$tmp" && apt download "${packages[@]}" "${libraries[@]}")
    return
  done
  return 1
}

# unpack extracts the packages, and wraps each program so that it finds their libraries. exec keeps the process id.
unpack() {
  local root=$dir/packages deb program path libraries
  # The servers refuse to run as root, and the user who runs them instead may not be allowed into the checkout.
  if [ "$(id -u)" = 0 ] && ! setpriv --reuid 65534 --regid 65534 --clear-groups test -x "$dir"; then
    root=$(mktemp -d /var/tmp/holdfast-postgres.XXXXXX)
    chmod 755 "$root"
    rmdir "$dir"
    ln -s "$root" "$dir"
  fi
  for deb in "$tmp"/*.deb; do
    dpkg-deb --extract "$deb" "$root"
  done
  rm -rf "$root"/usr/lib/postgresql/*/lib/{bitcode,llvmjit*} "$root"/usr/share/{doc,locale,man}
  libraries=$(find "$root" -name 'lib*.so.*' -printf '%h\n' | sort -u | paste -sd:)
  mkdir -p "$dir/bin"
  for program in "${programs[@]}"; do
    path=$(find "$root/usr" -type f -path "*bin/$program")
    printf '#!/usr/bin/env bash\nLD_LIBRARY_PATH=%q exec %q "$@"\n' "$libraries" "$path" >"$dir/bin/$program"
    chmod 755 "$dir/bin/$program"
  done
}

link_installed() {
  local program path
  mkdir "$dir/bin"
  for program in "${programs[@]}"; do
    path=$(PATH=$(printf '%s:' /usr/lib/postgresql/*/bin)$PATH:/usr/sbin command -v "$program") || return 1
    ln -s "$path" "$dir/bin/$program"
  done
}

umask 022
mkdir -p build
exec 9>"$dir.lock"
flock 9
# The wrappers name the directory, so a checkout that has moved needs new ones.
stamp="$dir ${versions[*]} ${programs[*]}"
if [ "$(cat "$dir/complete" 2>/dev/null)" != "$stamp" ]; then
  tmp=$(mktemp -d)
  trap 'rm -rf "$tmp"' EXIT
  rm -rf "$dir"
  mkdir "$dir"
  echo "fetching PostgreSQL and PgBouncer (first use)" >&2
  if download >"$tmp/log" 2>&1; then
    unpack
  elif ! link_installed; then
    tail -n 20 "$tmp/log" >&2
    echo "postgres.sh: apt-get could not fetch the packages; install PostgreSQL 13 or newer and PgBouncer, and put them in PATH" >&2
    exit 1
  fi
  echo "$stamp" >"$dir/complete"
fi
realpath "$dir/bin"

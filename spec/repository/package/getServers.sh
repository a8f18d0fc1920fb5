#!/bin/bash
# Downloads and unpacks the Redis, Valkey and Redict servers of the given Debian releases, without installing them. It
# uses this machine's package source, and prints the path of a start script for each server. It fails if a download did.
# Usage: getServers.sh FOLDER RELEASE...
set -uo pipefail
folder=$(cd "$1" && pwd) || exit 1
shift

# Reports a failed download. The address of the package source is removed, because it may be private.
missing() {
  echo "Could not get $1: $(sed -n 's/^[WE]: //p' "$log" | sed 's|[a-z]*://[^ ]*|the package source|g' | head -1)" >&2
  status=1
}

get_release() {
  local release=$1 state=$folder/$1 log=$folder/$1/log package packages root loader libraries status=0
  mkdir -p "$state/lists/partial" "$state/archives/partial"
  : >"$state/status" # pretend that nothing is installed, so that apt lists every library
  echo "deb ${key:+[signed-by=$key]} $source $release main" >"$state/sources.list"
  local apt=(-qq -o "Dir::Etc::sourcelist=$state/sources.list" -o Dir::Etc::sourceparts=- -o Dir::Etc::preferencesparts=-
    -o "Dir::State=$state" -o "Dir::State::status=$state/status" -o "Dir::Cache=$state" -o Acquire::Languages=none)
  if ! apt-get "${apt[@]}" update >"$log" 2>&1 || grep -q '^[WE]:' "$log"; then
    missing "the servers of $release"
    return 1
  fi
  for package in redis-server valkey-server redict-server; do
    apt-cache "${apt[@]}" show "$package" >/dev/null 2>&1 || continue
    root=$state/$package
    mkdir -p "$root/debs"
    # Download the server's libraries too, including libc, so that it runs on both older and newer systems.
    packages=$(apt-get "${apt[@]}" install --print-uris -y --no-install-recommends "$package" 2>"$log" |
      sed -n "s/^'[^']*' \([^_]*\)_.*/\1/p" | grep -E '^(lib|lua|zlib|redis|valkey|redict)' | grep -v perl)
    # shellcheck disable=SC2086
    if ! (cd "$root/debs" && apt-get "${apt[@]}" download $packages) >"$log" 2>&1; then
      missing "$package of $release"
      continue
    fi
    for file in "$root"/debs/*.deb; do dpkg-deb -x "$file" "$root"; done
    loader=$(find "$root" -type f \( -name 'ld-linux*' -o -name 'ld-2*' \) | head -1)
    libraries=$(basename "$(dirname "$loader")")
    cat >"$root/server" <<END
#!/bin/bash
export LUA_CPATH='$root/usr/lib/$libraries/lua/5.1/?.so'
exec '$loader' --library-path '$root/lib/$libraries:$root/usr/lib/$libraries' '$root/usr/bin/$package' "\$@"
END
    chmod +x "$root/server"
    echo "$root/server"
  done
  compgen -G "$state/*-server" >/dev/null || missing "the servers of $release"
  return "$status"
}

. /etc/os-release 2>/dev/null
source=$(apt-get update --print-uris 2>/dev/null | sed -n "s|^'\(.*\)/dists/${VERSION_CODENAME:-none}/InRelease'.*|\1|p" | head -1)
if [[ ${ID:-} != debian || -z $source ]]; then
  echo 'Could not get any server: this machine has no Debian package source.' >&2
  exit 1
fi
key=$(find /usr/share/keyrings -name 'debian-archive-keyring.*' 2>/dev/null | head -1)
chmod 755 "$folder" # apt may fetch as another user
downloads=()
for release in "$@"; do
  get_release "$release" &
  downloads+=($!)
done
status=0
for download in "${downloads[@]}"; do wait "$download" || status=1; done
exit "$status"

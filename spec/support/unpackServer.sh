#!/bin/sh
# Downloads this distribution's redis-server and redis-cli, with the libraries that this machine lacks, and unpacks them.
# It keeps its own package lists and writes nothing outside the folder, so it needs no root.
# Usage: unpackServer.sh FOLDER
set -e
mkdir -p "$1"
cd "$1"

# Mocha's workers may all get here at the same time. One of them downloads, and the others then find its result.
exec 9>lock
flock 9
if [ -e redis-server ]; then exit 0; fi

echo "redis-server is not on the PATH, so apt-get downloads it into $PWD. Nothing is installed on the system."
rm -rf download root
mkdir -p download/lists/partial download/archives/partial
# The hooks of an update maintain the caches of other programs, which are outside this folder.
cat >download/apt.conf <<'END'
#clear APT::Update::Pre-Invoke;
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
Acquire::Languages "none";
Debug::NoLocking "true";
END
apt_get() {
  apt-get -qq -c download/apt.conf -o "Dir::State::Lists=$PWD/download/lists" -o "Dir::Cache=$PWD/download" "$@"
}
# An update fails if any package source is broken, even one that does not supply Redis.
apt_get update || true
# Without --reinstall, apt would skip a package that is installed but not on the PATH.
apt_get install --download-only --reinstall --no-install-recommends redis-server redis-tools
for package in download/archives/*.deb; do dpkg-deb -x "$package" root; done
rm -rf download

# The launchers find their files from their own location, so they still work if the project is moved. The one for
# redis-server appears last and in one step, because its presence means that the download is complete.
for name in redis-cli redis-server; do
  cat >launcher <<'END'
#!/bin/sh
launcher=$(command -p readlink -f "$0")
root=${launcher%/*}/root
for folder in "$root"/lib/*-linux-* "$root"/usr/lib/*-linux-*; do LD_LIBRARY_PATH=$folder${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}; done
export LD_LIBRARY_PATH
exec "$root/usr/bin/${launcher##*/}" "$@"
END
  chmod +x launcher
  mv launcher "$name"
done

#!/bin/sh
# Regenerates the certificates of the TLS specs. They are committed, and valid from 2020 to 2120, so that the specs need
# neither openssl nor a correct clock. The keys protect only the temporary servers of those specs.
set -eu
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

cat > "$work/ca.cnf" << END
[ca]
default_ca = bench
[bench]
database = $work/index
new_certs_dir = $work
rand_serial = yes
unique_subject = no
default_md = sha256
policy = any
[any]
commonName = supplied
END

# Arguments: the path of the key without its extension, the common name, the extensions, and then options for signing.
certify() {
  : > "$work/index"
  printf '%s\n' "$3" > "$work/extensions"
  openssl req -new -key "$1.key" -subj "/CN=$2" -out "$work/request"
  shift 3
  openssl ca -batch -notext -config "$work/ca.cnf" -startdate 20200101000000Z -enddate 21200101000000Z \
    -extfile "$work/extensions" -in "$work/request" "$@"
}

key() { openssl ecparam -genkey -name prime256v1 -noout -out "$1.key"; }

authority() {
  key "$work/$1"
  certify "$work/$1" "$1" 'basicConstraints=critical,CA:TRUE' -selfsign -keyfile "$work/$1.key" -out "$1.crt"
}

signed() {
  key "$1"
  certify "$1" "$1" "$2" -cert authority.crt -keyfile "$work/authority.key" -out "$1.crt"
}

authority authority
authority stranger
signed server 'subjectAltName=IP:127.0.0.1,DNS:localhost'
signed named 'subjectAltName=DNS:master.test'
signed client 'subjectAltName=DNS:client.test'

# A client certificate that a server can trust without trusting the one above.
key renewed
certify renewed renewed 'basicConstraints=critical,CA:TRUE' -selfsign -keyfile renewed.key -out renewed.crt

# A self-signed certificate with a host name that resolves, and no IP address.
key localhost
certify localhost localhost 'subjectAltName=DNS:localhost' -selfsign -keyfile localhost.key -out localhost.crt

# A key that is too short for TLS.
openssl genrsa -out weak.key 512
certify weak weak 'subjectAltName=DNS:client.test' -cert authority.crt -keyfile "$work/authority.key" -out weak.crt

# A certificate from `renewed`, and two lists, of which one revokes it. A self-signed one would not do, because
# Node.js 26 accepts it even if it is on the list.
key revoked
certify revoked revoked 'subjectAltName=IP:127.0.0.1' -cert renewed.crt -keyfile renewed.key -out revoked.crt
as_renewed() { openssl ca -config "$work/ca.cnf" -cert renewed.crt -keyfile renewed.key "$@"; }
list() { as_renewed -gencrl -crl_lastupdate 20200101000000Z -crl_nextupdate 21200101000000Z -out "$1.crl"; }
: > "$work/index"
list empty
as_renewed -revoke revoked.crt
list revoked

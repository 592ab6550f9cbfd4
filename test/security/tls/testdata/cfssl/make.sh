#!/bin/sh
# Makes the files of this directory. They come from cfssl 1.2.0, as Debian 12 has it, which spells the
# CA's name in its own way. Each list revokes the serial number 42. The key is for tests only.
# This cfssl dates the next update a week ahead. The server uses an outdated list too, so the tests last.
set -eu
openssl ecparam -genkey -name prime256v1 -noout -out ca-key.pem
list() { # file, subject
  openssl req -x509 -key ca-key.pem -subj "$2" -out ca.pem
  echo 42 | cfssl gencrl - ca.pem ca-key.pem | base64 -d >"$1"
  rm ca.pem
}
list short.der "/CN=pando CA"
list long.der "/DC=org/CN=pando CA/OU=web/OU=db/O=Example/C=DE/emailAddress=ca@example.org"
list nameless.der "/O=Example"

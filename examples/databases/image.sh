#!/bin/sh
# Writes the image example/databases:1 to standard output, for `kabuki image load`.
# It has etcd, PostgreSQL, Redis and Python from Debian's or Ubuntu's packages, and needs no root.
set -eu
# The servers run without Perl and without PostgreSQL's JIT compiler, which are large.
packages=$(apt-cache depends --recurse --important postgresql redis-tools python3 |
  grep -E '^(lib|zlib|python3[.0-9]*-minimal$|postgresql-(client-)?[0-9]+$)' | grep -Ev 'perl|llvm|libz3|elogind|:')
exec sh "$(dirname "$0")/../etcd/image.sh" example/databases:1 $packages \
  etcd-server etcd-client redis-server redis-tools coreutils fakeroot libfakeroot tzdata

#!/bin/sh
# Writes the image example/etcd:1 to standard output, for `kabuki image load`.
# It unpacks Debian's or Ubuntu's packages, installs nothing, and needs no root.
# For another image, pass its name and its packages, including their libraries.
set -eu
[ $# -gt 0 ] || set -- example/etcd:1 etcd-server etcd-client
image=$1
shift
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

apt-get download "$@" busybox-static libc6 >&2
mkdir -p root/usr/bin root/usr/lib root/usr/lib64 root/etc root/tmp
for name in bin lib lib64; do ln -s usr/$name root/$name; done
for package in *.deb; do
  dpkg-deb --fsys-tarfile "$package" | tar -x -C root --keep-directory-symlink \
    --exclude ./usr/share/doc --exclude ./usr/share/locale --exclude ./usr/share/man
done
for name in $(root/bin/busybox --list); do [ -e "root/bin/$name" ] || ln -s busybox "root/bin/$name"; done
# Some packages keep their programs in a directory for each version.
for program in root/usr/lib/*/*/bin/*; do [ ! -e "$program" ] || ln -sf "${program#root}" root/bin/; done
printf 'root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n' >root/etc/passwd

tar -c -f layer.tar -C root --owner 0 --group 0 .
digest=$(sha256sum layer.tar | cut -c 1-64)
echo '{"os":"linux","config":{},"rootfs":{"type":"layers","diff_ids":["sha256:'"$digest"'"]}}' >config.json
echo '[{"Config":"config.json","RepoTags":["'"$image"'"],"Layers":["layer.tar"]}]' >manifest.json
tar -c manifest.json config.json layer.tar

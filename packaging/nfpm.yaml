# What the .deb and the .rpm are made of, for nfpm; release.sh has laid out the files.
name: pando
arch: ${ARCH}
version: ${VERSION}
maintainer: Pando contributors <pando@localhost>
license: Apache-2.0
section: net
description: |
  Server that takes etcd's place
  Pando has etcd's v2 and v3 APIs, its flags, ports and answers, and
  starts on its data. It has a client, too, which can be called etcdctl.
depends: [passwd]
overrides:
  rpm:
    depends: [shadow-utils]
rpm:
  summary: Server that takes etcd's place
  buildhost: localhost
scripts:
  postinstall: packaging/postinstall.sh
  preremove: packaging/preremove.sh
  postremove: packaging/postremove.sh
contents:
  - {src: pando, dst: /usr/bin/pando, file_info: {mode: 0755}}
  - {src: pando.service, dst: /usr/lib/systemd/system/pando.service, file_info: {mode: 0644}}
  - {src: default, dst: /usr/share/pando/default, file_info: {mode: 0644}}
  - {src: copyright, dst: /usr/share/doc/pando/copyright, file_info: {mode: 0644}}
  - {src: "*.md", dst: /usr/share/doc/pando/, file_info: {mode: 0644}}
  - {src: docs, dst: /usr/share/doc/pando/docs, type: tree}
  - {src: client, dst: /usr/share/doc/pando/client, type: tree}
  - {src: server, dst: /usr/share/doc/pando/server, type: tree}
  - {src: pando.1.gz, dst: /usr/share/man/man1/pando.1.gz}
  - {src: completions/pando.bash, dst: /usr/share/bash-completion/completions/pando}
  - {src: completions/pando.fish, dst: /usr/share/fish/vendor_completions.d/pando.fish}
  - {src: completions/pando.zsh, dst: /usr/share/zsh/vendor-completions/_pando, packager: deb}
  - {src: completions/pando.zsh, dst: /usr/share/zsh/site-functions/_pando, packager: rpm}

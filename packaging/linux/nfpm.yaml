# The .deb and the .rpm. `make packages` runs nfpm in a directory that has usr/ as it is installed, and this
# directory as linux/.
name: holdfast
version: ${VERSION}
release: "1"
arch: ${ARCH}
platform: linux
section: database
priority: optional
maintainer: The Holdfast Authors <holdfast-io@users.noreply.github.com>
vendor: The Holdfast Authors
homepage: https://github.com/holdfast-io/holdfast
license: Apache-2.0
description: |-
  Stateful stream processing for Kafka, PostgreSQL and files
  The node holdfastd, the command line holdfast, and systemd units for both.
umask: 0o022

contents:
  - {src: usr/bin/*, dst: /usr/bin/}
  - {src: usr/share/man, dst: /usr/share/man}
  - {src: usr/share/bash-completion, dst: /usr/share/bash-completion}
  - {src: usr/share/fish, dst: /usr/share/fish}
  - {src: usr/share/zsh/site-functions/, dst: /usr/share/zsh/site-functions/, packager: rpm}
  - {src: usr/share/zsh/site-functions/, dst: /usr/share/zsh/vendor-completions/, packager: deb}
  - {src: usr/share/holdfast, dst: /usr/share/holdfast, type: tree}
  - {src: usr/share/doc/holdfast, dst: /usr/share/doc/holdfast, type: tree}
  - {src: usr/share/doc/holdfast/NOTICE, dst: /usr/share/doc/holdfast/copyright, packager: deb}
  - {src: linux/*.service, dst: /lib/systemd/system/, packager: deb}
  - {src: linux/*.service, dst: /usr/lib/systemd/system/, packager: rpm}
  - {dst: /etc/holdfast, type: dir}
  - {dst: /etc/holdfast/jobs, type: dir}
  - {dst: /etc/holdfast/serve, type: dir}
  - {src: linux/holdfast.yaml, dst: /etc/holdfast/holdfast.yaml, type: config|noreplace}
  # systemd reads these, as root. They may have secrets.
  - {src: linux/node.env, dst: /etc/holdfast/node.env, type: config|noreplace, file_info: {mode: 0o600}}
  - {src: linux/example.env, dst: /etc/holdfast/jobs/example.env, type: config|noreplace, file_info: {mode: 0o600}}
  - {src: linux/serve.env, dst: /etc/holdfast/serve/example.env, type: config|noreplace, file_info: {mode: 0o600}}

scripts:
  postinstall: linux/postinstall.sh
  preremove: linux/preremove.sh
  postremove: linux/postremove.sh

overrides:
  deb:
    depends: [passwd]
    recommends: [ca-certificates]
  rpm:
    depends: [/usr/sbin/useradd]
    recommends: [ca-certificates]
rpm:
  buildhost: holdfast

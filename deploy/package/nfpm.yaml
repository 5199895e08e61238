# Contents of the .deb and .rpm packages. `cargo xtask dist deb rpm` builds them with nfpm; TREE is the folder of the release.
name: trine
version: ${VERSION}
arch: ${ARCH}
platform: linux
section: net
priority: optional
maintainer: The Trine authors
license: Apache-2.0
description: |
  Service registry, config center and Redis-compatible cache.
  One server for the clients of Nacos and Redis, without a JVM and without a database.

contents:
  - { src: '${TREE}/trine', expand: true, dst: /usr/bin/trine }
  - { src: '${TREE}/trine.service', expand: true, dst: /usr/lib/systemd/system/trine.service }
  - { src: '${TREE}/trine@.service', expand: true, dst: /usr/lib/systemd/system/trine@.service }
  - { src: '${TREE}/trine-backup.service', expand: true, dst: /usr/lib/systemd/system/trine-backup.service }
  - { src: '${TREE}/trine-backup.timer', expand: true, dst: /usr/lib/systemd/system/trine-backup.timer }
  - { src: '${TREE}/trine-backup-follow.service', expand: true, dst: /usr/lib/systemd/system/trine-backup-follow.service }
  - { dst: /etc/trine, type: dir }
  - { src: '${TREE}/trine.toml', expand: true, dst: /etc/trine/trine.toml, type: config|noreplace, packager: rpm }
  # Not a conffile, because dpkg would stop an upgrade to ask about it. `postinstall` copies it to /etc/trine.
  - { src: '${TREE}/trine.toml', expand: true, dst: /usr/share/trine/trine.toml, packager: deb }
  - { src: '${TREE}/man/man1', expand: true, dst: /usr/share/man/man1, type: tree }
  - { src: '${TREE}/completions/trine.bash', expand: true, dst: /usr/share/bash-completion/completions/trine }
  - { src: '${TREE}/completions/trine.fish', expand: true, dst: /usr/share/fish/vendor_completions.d/trine.fish }
  - { src: '${TREE}/completions/_trine', expand: true, dst: /usr/share/zsh/vendor-completions/_trine, packager: deb }
  - { src: '${TREE}/completions/_trine', expand: true, dst: /usr/share/zsh/site-functions/_trine, packager: rpm }
  - { src: '${TREE}/LICENSE', expand: true, dst: /usr/share/doc/trine/copyright, packager: deb }
  - { src: '${TREE}/LICENSE', expand: true, dst: /usr/share/licenses/trine/LICENSE, packager: rpm }

# For encrypted backups.
suggests: [age]

overrides:
  deb:
    depends: [passwd]
  rpm:
    depends: [/usr/sbin/useradd]

rpm:
  buildhost: localhost

scripts:
  postinstall: deploy/package/postinstall
  preremove: deploy/package/preremove
  postremove: deploy/package/postremove

# The deb and the rpm, for nfpm. mk/package.sh sets the variables.
name: muster
arch: ${ARCHITECTURE}
platform: linux
version: ${VERSION}
section: admin
maintainer: Muster maintainers <root@localhost>
description: |
  Render the boot configs that blank machines boot with to become a Kubernetes cluster
  gen reads one cluster spec and renders, for each machine, the cloud-init user-data or Ignition config that it boots with.
rpm: {buildhost: localhost} # or the name of the machine would be in it
contents:
  - {src: "${FOLDER}/bin/gen", dst: /usr/bin/gen, expand: true}
  - {src: "${FOLDER}/share/man", dst: /usr/share/man, type: tree, expand: true}
  - {src: "${FOLDER}/share/bash-completion", dst: /usr/share/bash-completion, type: tree, expand: true}
  - {src: "${FOLDER}/share/fish", dst: /usr/share/fish, type: tree, expand: true}
  - {src: "${FOLDER}/share/doc/muster", dst: /usr/share/doc/muster, type: tree, expand: true}
  - {src: "${FOLDER}/share/zsh/site-functions/_gen", dst: /usr/share/zsh/vendor-completions/_gen, expand: true, packager: deb}
  - {src: "${FOLDER}/share/zsh/site-functions/_gen", dst: /usr/share/zsh/site-functions/_gen, expand: true, packager: rpm}

#!/usr/bin/env bash
# Writes what belongs to gen beside the program into FOLDER/share: man pages and completions, both made from gen's own
# commands, the licences, and the docs. Needs bin/gen.
#
#   mk/share.sh build/package/install
set -euo pipefail

share=${1:?usage: share.sh FOLDER}/share
rm -rf "$share"
mkdir -p "$share"/{man/man1,bash-completion/completions,zsh/site-functions,fish/vendor_completions.d,doc/muster}
share=$(realpath "$share")

go test ./cmd/gen -vet=off -count 1 -run '^TestManPages$' -args -man "$share/man/man1" >/dev/null
gzip --best --no-name "$share"/man/man1/*
bin/gen completion bash >"$share/bash-completion/completions/gen"
bin/gen completion zsh >"$share/zsh/site-functions/_gen"
bin/gen completion fish >"$share/fish/vendor_completions.d/gen.fish"
bin/gen licenses >"$share/doc/muster/copyright"
# Not whole folders: an example that was used has a cluster's secrets, boot configs, SSH keys or Terraform's state.
shipped=(README.md docs/*.md docs/*/*.{md,png} docs/reference/generated/*.md)
examples=(examples/{first,tutorial}/cluster.yaml examples/profiles/*.yaml examples/renovate/muster.json
  examples/packer/{.gitignore,qemu.pkr.hcl}
  examples/production/{.gitignore,cluster.yaml,cilium.yaml,flux.yaml,flux-sync.yaml,site.cfg,private.example/{flux.yaml,rclone.conf}}
  examples/terraform/{aws,hetzner,libvirt,openstack,proxmox-drive,proxmox-iso}/{.gitignore,cluster.yaml,main.tf})
if [ -e .git ]; then
  # People edit the examples where they are, and write passwords and signed URLs into them.
  git -c safe.directory="$PWD" ls-tree -rz --name-only HEAD -- "${examples[@]}" |
    xargs -0 git -c safe.directory="$PWD" archive HEAD | tar -x --no-same-owner -C "$share/doc/muster/"
else
  shipped+=("${examples[@]}")
fi
cp --parents "${shipped[@]}" "$share/doc/muster/"
if [ -e LICENSE ]; then cp LICENSE "$share/doc/muster/"; fi
chmod -R u=rwX,go=rX "$share"

# The manual as a site. Build it with: make site
site_name: Muster
site_dir: build/site
use_directory_urls: false
hooks: [mk/site/hooks.py]
extra_css: [assets/site.css]
extra_javascript: [assets/search.js]

theme:
  name: material
  logo: assets/logo.svg
  favicon: assets/logo.svg
  font: false  # the default fonts load from Google
  features: [content.code.copy, navigation.footer, navigation.tabs, search.highlight, toc.integrate]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default, primary: teal, accent: teal}
    - {media: "(prefers-color-scheme: dark)", scheme: slate, primary: teal, accent: teal}

plugins:
  - search:
      separator: '[\s\-,:;!=\[\]()"`/]+|\.(?!\d)'  # also finds one part of a field path or file name
      pipeline: []  # the default drops stop words, and so the flags -from and -off

# make site treats warnings as errors.
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

markdown_extensions:
  - attr_list
  - sane_lists
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}  # the same anchors as on GitHub
  - pymdownx.highlight
  - pymdownx.tasklist: {custom_checkbox: true}
  - pymdownx.superfences:
      custom_fences:
        - name: mermaid
          class: mermaid
          format: !!python/name:pymdownx.superfences.fence_code_format

nav:
  - Get started:
      - Overview: index.md
      - Install: install.md
      - Tutorial: lifecycle.md
      - Production cluster: production.md
      - How it works: how-it-works.md
      - Supported systems: support.md
  - Deploy:
      - Local cluster: local-cluster.md
      - libvirt: virtual-machines.md
      - Proxmox: proxmox.md
      - VMware, Hyper-V, QEMU: hypervisors.md
      - Bare metal: bare-metal.md
      - Installed machines: installed.md
      - Your own PXE servers: pxe.md
      - Clouds: clouds.md
      - Terraform: terraform.md
      - Air-gapped sites: air-gapped.md
      - Baked images: images.md
      - Preflight check: preflight.md
  - Configure:
      - High availability: high-availability.md
      - CNI and kube-proxy: networking.md
      - Move Calico to nftables: calico-nftables.md
      - Dual-stack: dual-stack.md
      - Host network: host-network.md
      - OS settings: system.md
      - Packages: packages.md
      - Registries and proxies: registries.md
      - API server, kubelet, CoreDNS: recipes.md
      - cloud-config and Butane: snippets.md
  - Disks:
      - Add a data disk: disks.md
      - Replace a data disk: disk-replace.md
      - RAID, LVM and encryption: disk-recipes.md
      - When a disk is erased: disk-safety.md
  - Add-ons:
      - Charts and manifests: charts.md
      - Upgrade an add-on: addon-upgrades.md
      - Fix a failed add-on: addon-failures.md
      - Common add-ons: add-ons.md
      - Flux and Argo CD: flux.md
      - Cloud controller: cloud-controller.md
      - GPU nodes: gpu.md
  - Secure:
      - Security: security.md
      - Replace the secrets: rotate-secrets.md
      - Rotate the encryption key: rotate-encryption-key.md
      - CIS hardening: cis.md
      - Kubelet certificates: kubelet-certificates.md
      - Firewall: firewall.md
      - Cluster access: kubeconfig.md
      - Certificates: certificates.md
  - Operate:
      - Status and health: status.md
      - Change a cluster: apply.md
      - Rehearse a change: rehearse.md
      - Configuration drift: drift.md
      - Change DNS or gateway: change-dns.md
      - Add and remove nodes: nodes.md
      - Worker pools: pools.md
      - Upgrade Kubernetes: upgrade.md
      - Change the CNI plugin: cni-changes.md
      - Patch and reboot: patching.md
      - Upgrade to containerd 2: containerd-2.md
      - Update gen: update-gen.md
      - Manual operations: by-hand.md
  - Git and CI:
      - Keep secrets out of git: secrets-in-git.md
      - Review a change: review.md
      - Render in CI: ci.md
      - Renovate: renovate.md
      - Multiple environments: environments.md
      - Redaction: redaction.md
  - Recover:
      - Troubleshooting: troubleshooting.md
      - Backup and restore: backup.md
      - Lost quorum: lost-quorum.md
  - Commands:  # mk/site/hooks.py adds a page for each command
      - Overview: commands.md
  - Reference:
      - Spec: spec.md
      - Profiles: profile.md
      - Supported changes: changes.md
      - Output and exit codes: output.md
      - Message codes: codes.md
      - User-data: user-data.md
      - Limits: limits.md
      - Release notes: release-notes.md
      - Threat model: threat-model.md
      - Backup format: backup-format.md
      - Rendezvous: rendezvous-api.md

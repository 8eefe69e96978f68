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

not_in_nav: release-archive.md

nav:
  - Start:
      - Overview: index.md
      - Install: install.md
      - First render: first-render.md
      - How it works: how-it-works.md
      - Support and limits: support.md
  - Generate and review:
      - Rendered files: output.md
      - Golden files and review: review.md
      - Work as a team: team.md
      - Multiple environments: environments.md
      - Keep secrets out of git: secrets-in-git.md
      - Render in CI: ci.md
      - Renovate: renovate.md
  - Boot:
      - Local cluster: local-cluster.md
      - Virtual machines: virtual-machines.md
      - Proxmox: proxmox.md
      - Bare metal: bare-metal.md
      - Installed machines: installed.md
      - Clouds: clouds.md
      - Terraform: terraform.md
      - Baked images: images.md
      - Air-gapped sites: air-gapped.md
      - Production cluster: production.md
  - Configure:
      - OS and packages: system.md
      - Host network: host-network.md
      - CNI and kube-proxy: networking.md
      - High availability: high-availability.md
      - Worker pools: pools.md
      - Firewall: firewall.md
      - Registries and proxies: registries.md
      - Add a data disk: disks.md
      - When a disk is erased: disk-safety.md
      - RAID, LVM and encryption: disk-recipes.md
      - API server, kubelet, CoreDNS: recipes.md
      - cloud-config and Butane: snippets.md
      - Charts and manifests: charts.md
      - Common add-ons: add-ons.md
      - Flux and Argo CD: flux.md
      - CIS hardening: cis.md
  - Operate:
      - Tutorial: lifecycle.md
      - Status and health: status.md
      - Change a cluster: apply.md
      - Add and remove nodes: nodes.md
      - Upgrade Kubernetes: upgrade.md
      - Patch and reboot: patching.md
      - Upgrade an add-on: addon-upgrades.md
      - Replace a data disk: disk-replace.md
      - Certificates: certificates.md
      - Access and security: security.md
      - Replace the secrets: rotate-secrets.md
      - Rotate the encryption key: rotate-encryption-key.md
      - Backup and restore: backup.md
      - Troubleshooting: troubleshooting.md
  - Reference:
      - Spec: spec.md
      - Profiles: profile.md
      - Supported changes: changes.md
      - Message codes: codes.md
      - Redaction: redaction.md
      - Backup format: backup-format.md
      - Threat model: threat-model.md
      - Rendezvous: rendezvous-api.md
      - Manual operations: by-hand.md
      - Update gen, release notes: release-notes.md
      - Commands:  # mk/site/hooks.py adds a page for each command
          - Overview: commands.md

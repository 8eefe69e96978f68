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

exclude_docs: /README.md  # the index for readers of the files
not_in_nav: release-archive.md

nav:
  - Start:
      - Overview: index.md
      - Install: start/install.md
      - First render: start/first-render.md
      - How it works: start/how-it-works.md
      - Support and limits: start/support.md
  - Generate and review:
      - Rendered files: generate/output.md
      - Golden files and review: generate/review.md
      - Work as a team: generate/team.md
      - Multiple environments: generate/environments.md
      - Keep secrets out of git: generate/secrets-in-git.md
      - Render in CI: generate/ci.md
      - Renovate: generate/renovate.md
  - Boot:
      - Local cluster: boot/local-cluster.md
      - Virtual machines: boot/virtual-machines.md
      - Proxmox: boot/proxmox.md
      - Bare metal: boot/bare-metal.md
      - Installed machines: boot/installed.md
      - Clouds: boot/clouds.md
      - Terraform: boot/terraform.md
      - Baked images: boot/images.md
      - Air-gapped sites: boot/air-gapped.md
      - Production cluster: boot/production.md
  - Configure:
      - OS and packages: configure/system.md
      - Host network: configure/host-network.md
      - CNI and kube-proxy: configure/networking.md
      - High availability: configure/high-availability.md
      - Worker pools: configure/pools.md
      - Firewall: configure/firewall.md
      - Registries and proxies: configure/registries.md
      - Add a data disk: configure/disks.md
      - When a disk is erased: configure/disk-safety.md
      - RAID, LVM and encryption: configure/disk-recipes.md
      - API server, kubelet, CoreDNS: configure/recipes.md
      - cloud-config and Butane: configure/snippets.md
      - Charts and manifests: configure/charts.md
      - Common add-ons: configure/add-ons.md
      - Flux and Argo CD: configure/flux.md
      - CIS hardening: configure/cis.md
  - Operate:
      - Tutorial: operate/lifecycle.md
      - Status and health: operate/status.md
      - Change a cluster: operate/apply.md
      - Add, service and remove nodes: operate/nodes.md
      - Upgrade Kubernetes: operate/upgrade.md
      - Patch and reboot: operate/patching.md
      - Upgrade an add-on: operate/addon-upgrades.md
      - Replace a data disk: operate/disk-replace.md
      - Certificates: operate/certificates.md
      - Access and security: operate/security.md
      - Replace the secrets: operate/rotate-secrets.md
      - Rotate the encryption key: operate/rotate-encryption-key.md
      - Backup and restore: operate/backup.md
      - Troubleshooting: operate/troubleshooting.md
  - Reference:
      - Spec: reference/generated/spec.md
      - Profiles: reference/generated/profile.md
      - Supported changes: reference/changes.md
      - Message codes: reference/generated/codes.md
      - Redaction: reference/redaction.md
      - Backup format: reference/backup-format.md
      - Threat model: reference/threat-model.md
      - Rendezvous: reference/rendezvous-api.md
      - Manual operations: reference/by-hand.md
      - Update gen, release notes: release-notes.md
      - Commands:  # mk/site/hooks.py adds a page for each command
          - Overview: reference/generated/commands.md

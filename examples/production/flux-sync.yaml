# The Git repository that Flux deploys. Set its URL and branch, and the directory for this cluster.
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata:
  name: fleet
  namespace: flux-system
spec:
  url: https://git.example.com/fleet.git
  ref:
    branch: main
  secretRef:
    name: git-login                   # private/flux.yaml creates this Secret
  interval: 1m
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: fleet
  namespace: flux-system
spec:
  sourceRef:
    kind: GitRepository
    name: fleet
  path: ./clusters/production
  prune: true
  interval: 10m

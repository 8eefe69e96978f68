# The login for the Git repository that Flux deploys. flux-sync.yaml refers to this Secret.
# Use a read-only token, because the control planes' boot configs contain it.
extraObjects:
  - apiVersion: v1
    kind: Secret
    metadata: {name: git-login, namespace: flux-system}
    stringData: {username: git, password: replace-this-example-token}

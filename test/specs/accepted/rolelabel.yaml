# A control plane sets the labels that a kubelet may not set.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  users: [{name: ops, sshAuthorizedKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJwYlhYw+VDxNE0yDVQpzWiH+Brmiso3vaREitflcnY9 ops@example.com"]}]
  profile: debian12-containerd
  controlPlane: {labels: {node-role.kubernetes.io/worker: "", topology.kubernetes.io/rack: r0}}
  nodes: [{name: a, role: control-plane, address: 10.0.0.11}, {name: b, role: worker, address: 10.0.0.12}]
  worker: {labels: {node-role.kubernetes.io/worker: "", node-role.kubernetes.io/storage: "", topology.kubernetes.io/rack: r1, topology.kubernetes.io/zone: z}}

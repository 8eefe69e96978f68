# An Ignition config of a control plane is too large for EC2, so the machine fetches Muster's scripts. The URL of the rendezvous is signed,
# and names no folder.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: flatcar-containerd
  platform: ec2
  rendezvous: {delivery: url, url: "https://files.example.com/rendezvous-amd64?expires=1", filesURL: "https://files.example.com/muster"}
  nodes:
    - {name: cp, role: control-plane, address: 10.0.1.10, taints: []}

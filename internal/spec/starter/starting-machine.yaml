# A single-node Kubernetes cluster. To look up a field, run: gen help FIELD
apiVersion: muster/v1
kind: Cluster
metadata:
  name: k8s                         # cannot be changed later
spec:
  profile: debian13-containerd2     # the OS and container runtime; see gen profiles
  platform: libvirt                 # where the machines run; see gen help platform
  # architecture: arm64             # default: amd64
  # secretsFingerprint:             # set by the first render; ties this spec to its secrets file
  kubernetes:
    version: v1.37.3
    # encryptSecrets: true          # encrypt Secrets at rest; cannot be enabled later
    # hardening: cis                # CIS hardening (docs/configure/cis.md); cannot be enabled later
    # virtualIP: 10.0.2.100         # a virtual IP for the API, if you will add control planes
    networking:
      podSubnet: 10.244.0.0/16
      serviceSubnet: 10.96.0.0/12
  cni:
    flannel: {}
  # users:                          # add a user to log in: cloud images have no default password
  #   - name: admin
  #     sshAuthorizedKeys: ["ssh-ed25519 AAAA... you@example.com"]
  #     sudo: "ALL=(ALL) NOPASSWD:ALL"
  #     kubeconfig: true            # set up kubectl for this user
  nodes:
    # Set address to the machine's DHCP address. QEMU's user network always assigns 10.0.2.15.
    # The empty taints allow ordinary pods on this control plane.
    - {name: k8s, role: control-plane, address: 10.0.2.15, taints: []}
  # pools:                          # workers that share one boot config, as in an autoscaling group
  #   - {name: burst, role: worker, maxNodes: 10}

# A Kubernetes cluster. To look up a field, run: gen help FIELD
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
    # virtualIP: 192.0.2.100        # a virtual IP for the API: an unused address in the nodes' subnet
    # controlPlaneEndpoint: k8s.example.com:6443   # or an external load balancer for the API
    networking:
      podSubnet: 10.244.0.0/16
      serviceSubnet: 10.96.0.0/12
  cni:
    flannel: {}                     # or cilium: {}, calico: {}, none: {}
  network:                          # static IP addresses; remove this block to use DHCP
    # The NIC name depends on the image and the hypervisor. If you are not sure, remove interface,
    # and set mac on each node instead.
    interface: enp1s0
    prefixLength: 24
    gateway: 192.0.2.1
    nameservers: [192.0.2.1]
  # users:                          # add a user to log in: cloud images have no default password
  #   - name: admin
  #     sshAuthorizedKeys: ["ssh-ed25519 AAAA... you@example.com"]
  #     sudo: "ALL=(ALL) NOPASSWD:ALL"
  #     kubeconfig: true            # set up kubectl for this user on control planes
  nodes:                            # use one control plane, or three or five for high availability
    - {name: k8s-master, role: control-plane, address: 192.0.2.11}
    - {name: k8s-node1, role: worker, address: 192.0.2.12}
    - {name: k8s-node2, role: worker, address: 192.0.2.13}
  # pools:                          # workers that share one boot config, as in an autoscaling group
  #   - {name: burst, role: worker, maxNodes: 10}

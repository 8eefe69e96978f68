# A Kubernetes cluster, described once. Check it with: gen check -spec THIS_FILE
# Render it with:                                       gen render -spec THIS_FILE
apiVersion: muster/v1
kind: Cluster
metadata:
  name: k8s                         # part of every machine's identity: choose it once
spec:
  profile: ubuntu2404-containerd    # gen profiles lists what there is
  platform: libvirt                 # none, ec2, openstack, gce, azure, hetzner, digitalocean, vsphere, proxmox, libvirt, metal
  # architecture: arm64             # the default is amd64
  # secretsFingerprint:             # gen render, gen up or gen secrets fills this in: with it nobody makes a second cluster
  kubernetes:
    version: v1.37.3
    renewCertificates: true         # without it the cluster stops after a year
    encryptSecrets: true            # encrypts Secrets at rest; gen apply cannot enable this later
    # hardening: cis                # the CIS benchmark; choose it before the first boot, and read docs/cis.md
    # virtualIP: 192.0.2.100        # a VIP for the API, which moves between the control planes: a free address of their network
    # controlPlaneEndpoint: k8s.example.com:6443   # your own balancer; without one, /etc/hosts does it
    networking:
      podSubnet: 10.244.0.0/16
      serviceSubnet: 10.96.0.0/12
  cni:
    flannel: {version: v0.28.11}    # or cilium: {}, calico: {}, none: {}
  network:                          # leave the whole block out for DHCP
    # The NIC's name: eth0 in cloud images of Enterprise Linux 9 and Alma 10. In others it depends on the hypervisor: enp1s0 libvirt,
    # ens18 Proxmox, ens192 VMware. If you do not know it, leave interface out and give each node its mac.
    interface: enp1s0
    prefixLength: 24
    gateway: 192.0.2.1
    nameservers: [192.0.2.1]
  # system: {firewall: keep}
  # users:                          # cloud images have no password: without a user nobody can log in
  #   - name: admin
  #     sshAuthorizedKeys: ["ssh-ed25519 AAAA... you@example.com"]
  #     sudo: "ALL=(ALL) NOPASSWD:ALL"
  #     kubeconfig: true            # kubectl works for this user on control planes
  nodes:                            # one, three or five control planes; any of them may run kubeadm init
    - {name: k8s-master, role: control-plane, address: 192.0.2.11}
    - {name: k8s-node1, role: worker, address: 192.0.2.12}
    - {name: k8s-node2, role: worker, address: 192.0.2.13}
  # pools:                          # workers that share one boot config, and get their names and addresses from DHCP or the cloud
  #   - {name: burst, role: worker, maxNodes: 10}

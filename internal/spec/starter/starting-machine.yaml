# One machine that is a Kubernetes cluster by itself. Check it with: gen check -spec THIS_FILE
# Render it with:                                                  gen render -spec THIS_FILE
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
    # virtualIP: 10.0.2.100         # a VIP for the API, if further control planes will follow: a free address of their network
    networking:
      podSubnet: 10.244.0.0/16
      serviceSubnet: 10.96.0.0/12
  cni:
    flannel: {version: v0.28.11}
  # system: {firewall: keep}
  # users:                          # cloud images have no password: without a user nobody can log in
  #   - name: admin
  #     sshAuthorizedKeys: ["ssh-ed25519 AAAA... you@example.com"]
  #     sudo: "ALL=(ALL) NOPASSWD:ALL"
  #     kubeconfig: true            # kubectl works for this user
  nodes:
    # The address is the one that DHCP gives the machine; QEMU's user network always gives this one. Without taints pods run here.
    - {name: k8s, role: control-plane, address: 10.0.2.15, taints: []}
  # pools:                          # workers that share one boot config, and get their names and addresses from DHCP or the cloud
  #   - {name: burst, role: worker, maxNodes: 10}

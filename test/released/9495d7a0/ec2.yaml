# A control plane of this spec fitted into EC2's 16 KiB with this release, and not with a96065f8. Nobody has the private key.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  platform: ec2
  rendezvous: {delivery: url, url: "https://files.example.com/rendezvous-amd64"}
  users:
    - name: admin
      sudo: "ALL=(ALL) NOPASSWD:ALL"
      kubeconfig: true
      sshAuthorizedKeys:
        - ssh-rsa AAAAB3NzaC1yc2EAAAADAQABAAABgQCZeCeMRChlpw5fPAJAOx/Upaa999CiPW0yIuTkAV+d41bJWfPrJxbvKbCE76s6zQpveLQR+flAnt1IFGB2CrcfDSA6tulLGfwLVg4CScu6X1JmsVifVBY7G+xvHKrZk+UBaOsRe9VmQPqG4HVwXdaJ52J7ucWHnU2NzaLdw9gp2P+lvlmDOxkEZmSsfGxLzcoHZ/L5sb79i/mEDw3QiOoDXv+z6bpLkjbz22Uhbj59dCCeQo54m9E/eQh5ulbz8XgjAM5PDyj8S8JHHw09veLPuu0L1MHfnaRAuyhOr4sP4PSfMbaf9AP71uU24G5V0yubI4rYR24IO88qGo98oE4ubHsgEz9b1sKC5LIE2JuQljY1dFEsE3T6q/3Uye2DWrDQ6ni4cNhUWWEgj50D8kLul4RT1JA5c0g6MqQNsbr/3eBYemivX5ZtnEC+daO2Sq6nS+lfkuJPLQLe78DkHXjZRUD64jPATGwqm0+L53bNVTd05caCJrGuhfbE6uZ1/qM= you@example.com
  nodes:
    - {name: k8s-master, role: control-plane, address: 10.0.1.10}
    - {name: k8s-node1, role: worker, address: 10.0.1.11}
    - {name: k8s-node2, role: worker, address: 10.0.1.12}

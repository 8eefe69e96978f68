# Charts of one's own for the pool network, and Helm from a mirror; CRI-O's configuration.
apiVersion: muster/v1
kind: Cluster
metadata: {name: hostile-charts}
spec:
  profile: debian12-crio
  kubernetes: {version: v1.35.12, audit: {level: Request}, dnsImageRepository: mirror.example.com/dns}
  crio: {config: {x-first: plain, x-more: {x-list: ["first one"]}}}
  cni: {cilium: {chart: "https://mirror.example.com/cilium-1.20.2.tgz", sha256: b2afd87b7f75f875f92a14559f14f59b7babbb479d968e3fd625a20bf30ec20e, values: {x-first: plain, x-more: {x-list: ["first one"]}}}}
  helm: {url: "https://mirror.example.com/helm.tar.gz", sha256: 0403a88ae20913d11b10a2467b50087721fea7581736da6b9d3992f5357fe54b}
  nodes:
    - {name: charts-cp, role: control-plane, address: 10.6.0.11, users: [{name: oper, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIB8Ht8Z3j6yDWPBHQtOp/R9rjWvfMYo3MSA/K6q8D86r oper@example.com]}]}
    - {name: charts-worker, role: worker, address: 10.6.0.12}

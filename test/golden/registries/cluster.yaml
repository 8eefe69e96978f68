# Images come through mirrors with a CA and a login of their own, with containerd and with CRI-O. The password is only for tests.
apiVersion: muster/v1
kind: Cluster
metadata: {name: registries}
spec:
  profile: debian12-containerd
  kubernetes: {version: v1.36.4, imageRepository: harbor.example.com/k8s}
  trustedCAs: [./harbor.crt]
  registries:
    docker.io: {mirrors: ["https://harbor.example.com/dockerhub", "http://cache.example.com:5000"]}
    quay.io: {mirrors: ["https://harbor.example.com/quay"]}
    harbor.example.com: {ca: ./harbor.crt, username: puller, password: {source: ./puller.txt}}
    "10.2.0.5:5000": {insecure: true, username: puller, password: {text: only-for-tests}}
  worker: {platform: ec2}
  users:
    - name: admin
      sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIB8Ht8Z3j6yDWPBHQtOp/R9rjWvfMYo3MSA/K6q8D86r admin@example.com]
  nodes:
    - {name: cp, role: control-plane, address: 10.2.0.11}
    - {name: crio, role: worker, address: 10.2.0.22, profile: debian12-crio}

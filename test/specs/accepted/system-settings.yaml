# swapon only shows something here, a # inside a value is no comment, sudo reads two spaces as one, and a user with a dot
# owns files. apt takes dots in the name of a source, and ./ as its suite. systemd has drop-ins for devices.
# A command uses the folder below /tmp.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  kubernetes: {version: v1.35.8}
  commands: {before: ['swapon --show; test -z "$(swapon -s)"', "cd /tmp/setup && sh run.sh"]}
  system:
    sysctl: {kernel.core_pattern: "/var/crash/core#%e"}
    proxy: {http: "http://proxy.example.com:3128", https: "http://proxy.example.com:3128", no: [build_host]}
  files: [{path: /etc/notes, contents: a, owner: "John.Doe:John.Doe"}, {path: /tmp/setup/run.sh, contents: "true\n"}]
  units: [{name: dev-sdb.device, dropIns: [{name: wait.conf, contents: "[Unit]\nJobTimeoutSec=5\n"}]}]
  containerd: {insecureRegistries: ["build_host.example.com:5000"]}
  packages:
    repositories:
      - name: example.com
        baseURL: https://packages.example.com/debian
        suite: ./
        gpgKeys: [{url: "https://packages.example.com/key", fingerprint: DE15B14486CD377B9E876E1A234654DA9A296436}]
  users: [{name: John.Doe, sudo: "ALL=(ALL)  NOPASSWD:  ALL", sshAuthorizedKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+"]}]
  nodes: [{name: cp1, role: control-plane, address: 10.0.0.11, taints: []}]

# gen serve has installed these nodes with the public secrets of tests (secrets.Test), which protect nothing.
# state/ has its records, and disks/ the first block of each disk that it has written.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian13-containerd
  network: {prefixLength: 24, gateway: 192.168.31.1, nameservers: [192.168.31.1]}
  nodes:
    - {name: joined, role: control-plane, address: 192.168.31.130, mac: "52:54:00:00:00:02"}
    - {name: installed, role: worker, address: 192.168.31.131, mac: "52:54:00:00:00:03"}
    - {name: half, role: worker, address: 192.168.31.132, mac: "52:54:00:00:00:04"}
    # It is installed, and a run with -reinstall requested was stopped before it booted.
    - {name: requested, role: worker, address: 192.168.31.133, mac: "52:54:00:00:00:05"}
    # A run with -reinstall rewritten was stopped after the last piece, before the machine could say so.
    - {name: rewritten, role: worker, address: 192.168.31.134, mac: "52:54:00:00:00:06"}

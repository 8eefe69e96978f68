# Control planes that take the rendezvous from the medium that they boot with.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  rendezvous: {delivery: media}
  nodes:
    - {name: cp1, role: control-plane, address: 10.4.0.11}
    - {name: w1, role: worker, platform: ec2}
    # With this random text, the user-data fits only as a binary gzip file.
    - {name: w2, role: worker, platform: ec2, packages: {preinstalled: true}, files: [{path: /opt/filler.txt, source: filler.txt}]}

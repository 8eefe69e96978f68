apiVersion: apps/v1
kind: DaemonSet
metadata: {name: cni, labels: {version: v2}}

# A pod on p1 with a block volume. The volume's CSI driver does not exist, so the test says when it is attached, and the pod
# never starts. The controller manager and the kubelet still treat it as in use.
apiVersion: v1
kind: PersistentVolume
metadata: {name: block}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  csi: {driver: disks.example.com, volumeHandle: block}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: block}
spec: {volumeName: block, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 100, preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [p1]}]}}
      volumes: [{name: data, persistentVolumeClaim: {claimName: block}}]
      containers: [{name: db, image: "nginx:1.28-alpine", volumeMounts: [{name: data, mountPath: /data}]}]

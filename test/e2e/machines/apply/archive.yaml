# An agent whose Secret and data are still mounted below /var/lib/kubelet when its machine is wiped.
apiVersion: v1
kind: Secret
metadata: {name: archive}
stringData: {token: archive-token-only-for-tests}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: archive}
spec:
  selector: {matchLabels: {app: archive}}
  template:
    metadata: {labels: {app: archive}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: web
          image: nginx:1.28-alpine
          volumeMounts:
            - {name: secret, mountPath: /secret}
            # The kubelet makes a bind mount for a subPath.
            - {name: data, mountPath: /data, subPath: archive}
      volumes:
        - {name: secret, secret: {secretName: archive}}
        - {name: data, hostPath: {path: /srv}}

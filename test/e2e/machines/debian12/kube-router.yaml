# kube-router as pod network and in the place of kube-proxy, on test/e2e/specs/machine.yaml. Without a proxy the address of the API's service does
# not work yet when kube-router starts, so it gets the API server's own.
apiVersion: v1
kind: ServiceAccount
metadata: {name: kube-router, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: kube-router}
rules:
  - {apiGroups: [""], resources: [namespaces, pods, services, nodes, endpoints], verbs: [get, list, watch]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [get, list, watch]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update]}
  - {apiGroups: [""], resources: [services/status], verbs: [update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: kube-router}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: kube-router}
subjects: [{kind: ServiceAccount, name: kube-router, namespace: kube-system}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: kube-router, namespace: kube-system}
data:
  10-kuberouter.conflist: |
    {"cniVersion": "0.3.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "kube-bridge", "isDefaultGateway": true,
      "ipam": {"type": "host-local"}}]}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: kube-router, namespace: kube-system}
spec:
  selector: {matchLabels: {k8s-app: kube-router}}
  template:
    metadata: {labels: {k8s-app: kube-router}}
    spec:
      hostNetwork: true
      priorityClassName: system-node-critical
      serviceAccountName: kube-router
      tolerations: [{operator: Exists}]
      initContainers:
        # kube-router adds the node's pod network to the file, so a restart keeps it.
        - name: config
          image: docker.io/cloudnativelabs/kube-router:v2.1.0
          command: [sh, -c, "[ -s /etc/cni/net.d/10-kuberouter.conflist ] || cp /config/10-kuberouter.conflist /etc/cni/net.d/"]
          volumeMounts: [{name: config, mountPath: /config}, {name: cni, mountPath: /etc/cni/net.d}]
      containers:
        - name: kube-router
          image: docker.io/cloudnativelabs/kube-router:v2.1.0
          args: [--run-router=true, --run-firewall=true, --run-service-proxy=true]
          env:
            - {name: KUBERNETES_SERVICE_HOST, value: 10.77.0.140}
            - {name: KUBERNETES_SERVICE_PORT, value: "6443"}
            - {name: KUBE_ROUTER_CNI_CONF_FILE, value: /etc/cni/net.d/10-kuberouter.conflist}
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          securityContext: {privileged: true}
          volumeMounts:
            - {name: modules, mountPath: /lib/modules, readOnly: true}
            - {name: cni, mountPath: /etc/cni/net.d}
            - {name: lock, mountPath: /run/xtables.lock}
      volumes:
        - {name: config, configMap: {name: kube-router}}
        - {name: modules, hostPath: {path: /lib/modules}}
        - {name: cni, hostPath: {path: /etc/cni/net.d}}
        - {name: lock, hostPath: {path: /run/xtables.lock, type: FileOrCreate}}

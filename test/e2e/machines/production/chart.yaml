# The templates of the chart that stands in for Flux, next to Flux's real CRDs. Its second version adds a claim.
apiVersion: apps/v1
kind: Deployment
metadata: {name: controller}
spec:
  replicas: 1
  selector: {matchLabels: {app: controller}}
  template:
    metadata: {labels: {app: controller}}
    spec: {containers: [{name: controller, image: "nginx:1.28-alpine"}]}
{{- range .Values.extraObjects }}
---
{{ toYaml . }}
{{- end }}
{{- if semverCompare ">=2.19" .Chart.Version }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: cache}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
{{- end }}

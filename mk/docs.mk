# The references, the JSON Schemas, and the lists of rules and of end-to-end cases are made from comments, tags, defaults
# and results. A test fails if they are not current.

.PHONY: docs
docs: go ## rewrite the references, the JSON Schemas, and the lists of rules and cases
	go run ./internal/specdoc

# FROM is the file roles/kubespray_defaults/vars/main/checksums.yml of https://github.com/kubernetes-sigs/kubespray.
.PHONY: digests
digests: go ## add the digests of new releases to those that profiles use (FROM=checksums.yml: from Kubespray, not from Kubernetes)
	test/tools/install-missing.sh jq unzip
	mk/digests.sh profiles/digests.txt $(FROM)

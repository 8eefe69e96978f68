# Muster. `make` lists the targets. What a target needs of the machine it installs by package name.

include mk/go.mk mk/tools.mk mk/rendezvous.mk mk/e2e.mk mk/test.mk mk/package.mk mk/site.mk

SHELL := /bin/bash
.SHELLFLAGS := -o pipefail -c
.DEFAULT_GOAL := help

##@ Build

.PHONY: help
help: ## list the targets
	@awk -f mk/help.awk $(MAKEFILE_LIST)

.PHONY: build
build: debian go rendezvous notices ## build bin/gen, which carries the control planes' program
	CGO_ENABLED=0 $(GEN_OS:%=GOOS=%) $(GEN_ARCH:%=GOARCH=%) go build -trimpath -buildvcs=false -ldflags '$(version_ldflags)' -o bin/gen ./cmd/gen

# The rendezvous is linked with Debian's libraries, which apt fetches.
.PHONY: debian
debian:
	@mk/system.sh

.PHONY: build-in-container
build-in-container: ## build bin/gen on a system that is neither Debian nor Ubuntu, such as macOS, with Docker or Podman
	@mk/container.sh

.PHONY: example
# The secrets are created from a piped spec, so that gen does not write their fingerprint into the example.
example: build ## render the README's cluster into out/
	@said=$$(bin/gen secrets -spec - -secrets examples/first/example.secrets <examples/first/cluster.yaml 2>&1) || { echo "$$said"; exit 1; }
	bin/gen -spec examples/first/cluster.yaml -secrets examples/first/example.secrets -out out/

.PHONY: clean
clean: ## remove what was built
	rm -rf bin build internal/rendezvous/binaries/builds/*.gz

##@ Rewrite what is generated

.PHONY: golden
golden: go ## rewrite test/golden after a change that is meant
	go test ./test/golden -run '^TestGolden$$' -update

# The references, the JSON Schemas, and the lists of rules and of end-to-end cases are made from comments, tags, defaults
# and results. A test fails if they are not current.

.PHONY: docs
docs: go ## rewrite the references, the JSON Schemas, and the lists of rules and cases
	go run ./cmd/specdoc
	go test ./cmd/gen -run '^TestCommandsPage$$' -update

# FROM is the file roles/kubespray_defaults/vars/main/checksums.yml of https://github.com/kubernetes-sigs/kubespray.
.PHONY: digests
digests: go ## add the digests of new releases to those that profiles use (FROM=checksums.yml: from Kubespray, not from Kubernetes)
	test/tools/install-missing.sh jq unzip
	mk/digests.sh profiles/digests.txt $(FROM)

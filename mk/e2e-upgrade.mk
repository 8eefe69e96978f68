# A cluster over the years: test/e2e upgrades it with the commands of docs/upgrade.md, and lets it renew its certificates.
#
# Needs the targets and functions of e2e.mk, and micromamba. Below build/e2e/upgrade are
#
#   bin     the programs of the Kubernetes that the cluster begins with. It ends with that of e2e.mk, one minor version later
#   layer   the packages' files and the images of that older Kubernetes, with the etcd and CoreDNS of e2e.mk under its names for them
#   mirror  the package sources of both versions

UPGRADE := $(E2E)/upgrade
UPGRADE_FROM := 1.34.3

.PHONY: e2e-upgrade e2e-upgrade-build
e2e-upgrade: CASES = ^TestW_Upgrade
e2e-upgrade: e2e-upgrade-build ## upgrade three control planes and a worker as docs/upgrade.md says, and let them renew their certificates
	$(e2e_cases)

e2e-all: e2e-upgrade-build
e2e-upgrade-build: e2e-harness $(UPGRADE)/.mirror

# It is not among E2E_STAMPS, because the other cases must not need micromamba.
$(UPGRADE)/.bin-$(UPGRADE_FROM): test/e2e/conda-kubernetes.sh $(call rebuild_if_gone,$(UPGRADE)/bin)
	@rm -f $(UPGRADE)/.bin-*
	test/e2e/conda-kubernetes.sh $(UPGRADE_FROM) $(UPGRADE)/bin
	@touch $@

$(UPGRADE)/.layer: $(UPGRADE)/.bin-$(UPGRADE_FROM) $(E2E)/.stamps/layer $(call rebuild_if_gone,$(UPGRADE)/layer)
	for program in cni coredns etcd flanneld images pause web; do ln -sfn ../../bin/$$program $(UPGRADE)/bin/$$program || exit; done
	$(E2E_ROOT) test/e2e/layer.sh $(UPGRADE)/bin $(E2E)/base $(UPGRADE)/layer
	@touch $@

$(UPGRADE)/.mirror: $(UPGRADE)/.layer test/e2e/mirror.sh $(call rebuild_if_gone,$(UPGRADE)/mirror)
	$(E2E_ROOT) env OLDER=$(UPGRADE)/layer test/e2e/mirror.sh $(E2E)/root $(E2E)/layer $(E2E)/bin/cni $(UPGRADE)/mirror
	@touch $@

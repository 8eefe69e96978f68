# Clusters whose network NetworkManager sets up, as on Enterprise Linux and Fedora CoreOS. These systems are not at hand, so the machines have
# Debian 12 with its NetworkManager.
#
# Needs the targets and functions of e2e.mk and e2e-ignition.mk. Below build/e2e/network-manager are
#
#   root      the disk of a machine with cloud-init before its first boot
#   ignition  the same in Flatcar's shape

NETWORK_MANAGER := $(E2E)/network-manager

.PHONY: e2e-network-manager e2e-network-manager-build
e2e-network-manager: CASES = ^TestW_NetworkManager
e2e-network-manager: e2e-network-manager-build ## boot clusters with IPv4 and IPv6 whose machines have NetworkManager
	$(e2e_cases)

e2e-all: e2e-network-manager-build
# The spec's digests of images are those in Flatcar's root.
e2e-network-manager-build: e2e-build $(FLATCAR)/.root $(FLATCAR)/.programs $(TOOL_ignition) $(NETWORK_MANAGER)/.ignition

$(NETWORK_MANAGER)/.root: test/e2e/root.sh $(shell find test/e2e/machine test/e2e/network-manager -type f) \
		$(call rebuild_if_gone,$(NETWORK_MANAGER)/root) | test-deps
	@mkdir -p $(NETWORK_MANAGER)
	$(E2E_ROOT) test/e2e/network-manager/root.sh $(NETWORK_MANAGER)/root
	@touch $@

$(NETWORK_MANAGER)/.ignition: $(NETWORK_MANAGER)/.root $(E2E)/.stamps/layer $(shell find test/e2e/flatcar -type f) \
		$(call rebuild_if_gone,$(NETWORK_MANAGER)/ignition)
	$(E2E_ROOT) test/e2e/flatcar/root.sh $(NETWORK_MANAGER)/root $(E2E)/layer/opt/images $(NETWORK_MANAGER)/ignition
	@touch $@

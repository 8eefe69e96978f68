# Clusters whose network NetworkManager sets up, as on Enterprise Linux and Fedora CoreOS. These systems are not at hand, so the machines have
# Debian 12 with its NetworkManager.
#
# Below build/e2e/network-manager are
#
#   root      the disk of a machine with cloud-init before its first boot
#   ignition  the same in Flatcar's shape

NETWORK_MANAGER := $(E2E)/network-manager

machine-NetworkManager: $(E2E)/.stamps/layer $(NETWORK_MANAGER)/.root
# The spec's digests of images are those in Flatcar's root.
case-NetworkManager_Ignition: machine-Flatcar $(NETWORK_MANAGER)/.ignition

$(NETWORK_MANAGER)/.root: test/e2e/machines/common/root.sh $(shell find test/e2e/machines/common/root test/e2e/machines/network-manager -type f) \
		$(call rebuild_if_gone,$(NETWORK_MANAGER)/root) | test-deps
	@mkdir -p $(NETWORK_MANAGER)
	$(E2E_ROOT) test/e2e/machines/network-manager/root.sh $(NETWORK_MANAGER)/root
	@touch $@

$(NETWORK_MANAGER)/.ignition: $(NETWORK_MANAGER)/.root $(E2E)/.stamps/layer $(shell find test/e2e/machines/flatcar -type f) \
		$(call rebuild_if_gone,$(NETWORK_MANAGER)/ignition)
	$(E2E_ROOT) test/e2e/machines/flatcar/root.sh $(NETWORK_MANAGER)/root $(E2E)/layer/opt/images $(NETWORK_MANAGER)/ignition
	@touch $@

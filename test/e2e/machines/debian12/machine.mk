# Debian 12 with containerd and Kubernetes in its image: as containers (Debian12), and under QEMU (Debian12VM).
#
# The machines are those of common/machine.mk. Single cases need more. Below build/e2e are
#
#   mirror           what a cluster without the internet installs its packages from
#   firewalld/root   the root with firewalld and nft
#   virtual-ip/root  the root with keepalived

machine-Debian12: $(E2E)/.stamps/layer
machine-Debian12VM: $(E2E)/.stamps/disk

case-Debian12_Recipes case-Debian12_BadTiming: $(call e2e_stamps,helm)

case-Debian12_BakedImage: $(E2E)/.stamps/mirror
$(E2E)/.stamps/mirror: $(E2E)/.stamps/layer test/e2e/machines/common/mirror.sh $(call rebuild_if_gone,$(E2E)/mirror)
	$(E2E_ROOT) test/e2e/machines/common/mirror.sh $(E2E)/root $(E2E)/layer $(E2E)/bin/cni $(E2E)/mirror
	@touch $@

# firewalld is off in the image, as after an installation at the first boot. Debian's firewalld and cloud-init wait for each other if
# both start with the machine, and systemd then starts the network too early now and then.
$(eval $(call e2e_result,root-firewalld,$(E2E)/firewalld/root,$(E2E_ROOT_FILES),firewalld off nftables,\
	$(E2E_ROOT) test/e2e/machines/common/root.sh $(E2E)/firewalld/root containerd runc firewalld nftables && \
	$(E2E_ROOT) systemctl --root=$(E2E)/firewalld/root --quiet disable firewalld.service))
case-Debian12_DualStackPool: $(call e2e_stamps,root-firewalld)

$(eval $(call e2e_result,root-keepalived,$(E2E)/virtual-ip/root,$(E2E_ROOT_FILES),keepalived nftables,\
	$(E2E_ROOT) test/e2e/machines/common/root.sh $(E2E)/virtual-ip/root containerd runc keepalived nftables))
case-Debian12_VirtualIP: $(call e2e_stamps,root-keepalived)

# Whole machines that boot a cloud image, as those of gen up and gen serve do. They run the Kubernetes of common/machine.mk,
# but the quick start runs that of debian13/machine.mk, which is the one that gen init writes.
#
# Below build/e2e/cloud are
#
#   root               the packages of Debian 13's "generic" image
#   plain.qcow2        a cloud image of that root, for BIOS and for UEFI with Secure Boot
#   mirror             the package sources with what such an image lacks
#   prepared.qcow2     the same image with those packages and the container images
#   quick-start        such package sources with the quick start's Kubernetes
#   quick-start.qcow2  an image that is prepared from them, without help for an emulated processor
#   libvirt            to be laid over root: libvirt and virt-install
#   guestfs            to be laid over root: virt-customize
#   packer             Packer, and its plugin for QEMU

CLOUD := $(E2E)/cloud
# Another image of Debian 13 for these cases, by its absolute path. It gets everything from the mirror at its first boot.
CLOUD_IMAGE ?=
e2e_run += -cloud-image '$(CLOUD_IMAGE)'

machine-Cloud: cloud-deps
case-Cloud_Serve case-Cloud_Libvirt case-Cloud_Packer case-Cloud_VirtCustomize: $(CLOUD)/.mirror
case-Cloud_Up: $(CLOUD)/quick-start.qcow2
case-Cloud_Serve: $(CLOUD)/prepared.qcow2
case-Cloud_Libvirt: $(CLOUD)/plain.qcow2 $(CLOUD)/.libvirt
case-Cloud_Packer: $(CLOUD)/plain.qcow2 $(CLOUD)/.packer
case-Cloud_VirtCustomize: $(CLOUD)/plain.qcow2 $(CLOUD)/.guestfs

.PHONY: cloud-deps
cloud-deps:
	@test/tools/install-missing.sh fdisk mtools dnsmasq-base ipxe-qemu ovmf qemu-system-x86

$(eval $(call e2e_result,root-cloud,$(CLOUD)/root,test/e2e/machines/cloud/root.sh,,$(E2E_ROOT) test/e2e/machines/cloud/root.sh $(CLOUD)/root))

CLOUD_PACKAGES := containerd runc conntrack ebtables gpg ipset ipvsadm tzdata tzdata-legacy
$(CLOUD)/.mirror: $(E2E)/.stamps/layer $(call e2e_stamps,root-cloud) test/e2e/machines/common/mirror.sh $(call rebuild_if_gone,$(CLOUD)/mirror)
	$(E2E_ROOT) env SUITE=trixie test/e2e/machines/common/mirror.sh $(CLOUD)/root $(E2E)/layer $(E2E)/bin/cni $(CLOUD)/mirror $(CLOUD_PACKAGES)
	@touch $@

$(CLOUD)/plain.qcow2: $(call e2e_stamps,root-cloud) test/e2e/machines/cloud/image.sh | cloud-deps
	$(E2E_ROOT) test/e2e/machines/cloud/image.sh $(CLOUD)/root $@

$(CLOUD)/prepared.qcow2: $(CLOUD)/.mirror test/e2e/machines/cloud/image.sh | cloud-deps
	$(E2E_ROOT) test/e2e/machines/cloud/image.sh $(CLOUD)/root $@ $(CLOUD)/mirror $(E2E)/layer

$(CLOUD)/.quick-start: $(DEBIAN13)/.layer $(call e2e_stamps,root-cloud) test/e2e/machines/common/mirror.sh \
		$(call rebuild_if_gone,$(CLOUD)/quick-start)
	$(E2E_ROOT) env SUITE=trixie test/e2e/machines/common/mirror.sh $(CLOUD)/root $(DEBIAN13)/layer $(E2E)/bin/cni $(CLOUD)/quick-start \
		$(CLOUD_PACKAGES)
	@touch $@

$(CLOUD)/quick-start.qcow2: $(CLOUD)/.quick-start test/e2e/machines/cloud/image.sh | cloud-deps
	$(E2E_ROOT) env UNTUNED=yes test/e2e/machines/cloud/image.sh $(CLOUD)/root $@ $(CLOUD)/quick-start $(DEBIAN13)/layer

$(CLOUD)/.libvirt: $(call e2e_stamps,root-cloud) test/e2e/machines/common/install.sh $(call rebuild_if_gone,$(CLOUD)/libvirt)
	$(E2E_ROOT) env SUITE=trixie test/e2e/machines/common/install.sh $(CLOUD)/root $(CLOUD)/libvirt libvirt-daemon-system virtinst
	@touch $@

$(CLOUD)/.guestfs: $(call e2e_stamps,root-cloud) test/e2e/machines/common/install.sh $(call rebuild_if_gone,$(CLOUD)/guestfs)
	$(E2E_ROOT) env SUITE=trixie test/e2e/machines/common/install.sh $(CLOUD)/root $(CLOUD)/guestfs guestfs-tools
	@touch $@

$(CLOUD)/.packer: test/tools/packer.sh $(call rebuild_if_gone,$(CLOUD)/packer) | test-deps go
	test/tools/packer.sh $(CLOUD)/packer
	@touch $@

# The files of Debian's archive that gen serve fetches.
$(eval $(call e2e_result,debian-files,$(E2E)/debian/dists,test/e2e/programs/debianfiles/main.go internal/provision/serve/installer/system.go,,\
	rm -rf $(E2E)/debian && CGO_ENABLED=0 go run ./test/e2e/programs/debianfiles "$$$$(test/tools/debian-mirror.sh)" $(E2E)/debian))
case-Cloud_Serve: $(call e2e_stamps,debian-files) cloud-deps

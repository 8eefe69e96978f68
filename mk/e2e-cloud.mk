# Whole machines that boot a cloud image, as those of gen up and gen serve do. They run the Kubernetes of e2e.mk.
#
# Needs the targets and functions of e2e.mk. Below build/e2e/cloud are
#
#   root            the packages of Debian 13's "generic" image
#   plain.qcow2     a cloud image of that root, for BIOS and for UEFI with Secure Boot
#   mirror          the package sources with what such an image lacks
#   prepared.qcow2  the same image with those packages and the container images, which the cases boot
#   libvirt         to be laid over root: libvirt and virt-install
#   guestfs         to be laid over root: virt-customize
#   packer          Packer, and its plugin for QEMU

CLOUD := $(E2E)/cloud
# Another image of Debian 13 for these cases, by its absolute path. It gets everything from the mirror at its first boot.
CLOUD_IMAGE ?=
e2e_cases += -cloud-image '$(CLOUD_IMAGE)'

.PHONY: e2e-cloud e2e-cloud-build e2e-cloud-images e2e-cloud-deps
e2e-cloud: CASES = ^TestUp$$
e2e-cloud: e2e-cloud-build ## take two machines to Ready with gen up, from a cloud image (CLOUD_IMAGE=FILE: another one of Debian 13)
	$(e2e_cases)

# It builds only gen and the test, and needs no root.
.PHONY: e2e-official
PROFILES ?= all
e2e-official: e2e-harness ## the same with the official image of each profile, or of PROFILES="NAME ..."; needs the internet and KVM
	@test/tools/install-missing.sh qemu-system-x86 qemu-utils ovmf openssh-client iproute2 $(if $(shell command -v kubectl),,kubernetes-client)
	cd test/e2e && ../../$(E2E)/e2e.test -test.v -test.timeout 12h -test.run '^TestUp$$' -official '$(PROFILES)'

e2e-all: e2e-cloud-build
e2e-cloud-build: e2e-harness e2e-cloud-images
e2e-cloud-images: $(CLOUD)/plain.qcow2 $(CLOUD)/prepared.qcow2

e2e-cloud-deps:
	@test/tools/install-missing.sh fdisk mtools

$(eval $(call e2e_result,root-cloud,$(CLOUD)/root,test/e2e/cloud/root.sh,,$(E2E_ROOT) test/e2e/cloud/root.sh $(CLOUD)/root))

CLOUD_PACKAGES := containerd runc conntrack ebtables gpg ipset ipvsadm tzdata tzdata-legacy
$(CLOUD)/.mirror: $(E2E)/.stamps/layer $(call e2e_stamps,root-cloud) test/e2e/mirror.sh $(call rebuild_if_gone,$(CLOUD)/mirror)
	$(E2E_ROOT) env SUITE=trixie test/e2e/mirror.sh $(CLOUD)/root $(E2E)/layer $(E2E)/bin/cni $(CLOUD)/mirror $(CLOUD_PACKAGES)
	@touch $@

$(CLOUD)/plain.qcow2: $(call e2e_stamps,root-cloud) test/e2e/cloud/image.sh | e2e-cloud-deps
	$(E2E_ROOT) test/e2e/cloud/image.sh $(CLOUD)/root $@

$(CLOUD)/prepared.qcow2: $(CLOUD)/.mirror test/e2e/cloud/image.sh | e2e-cloud-deps
	$(E2E_ROOT) test/e2e/cloud/image.sh $(CLOUD)/root $@ $(CLOUD)/mirror $(E2E)/layer

.PHONY: e2e-libvirt e2e-libvirt-build
e2e-libvirt: CASES = ^TestLibvirt$$
e2e-libvirt: e2e-libvirt-build ## run the commands of docs/virtual-machines.md with Debian 13's libvirt
	$(e2e_cases)

e2e-all: e2e-libvirt-build
e2e-libvirt-build: e2e-harness $(CLOUD)/plain.qcow2 $(CLOUD)/.mirror $(CLOUD)/.libvirt

$(CLOUD)/.libvirt: $(call e2e_stamps,root-cloud) test/e2e/install.sh $(call rebuild_if_gone,$(CLOUD)/libvirt)
	$(E2E_ROOT) env SUITE=trixie test/e2e/install.sh $(CLOUD)/root $(CLOUD)/libvirt libvirt-daemon-system virtinst
	@touch $@

.PHONY: e2e-bake e2e-bake-build
e2e-bake: CASES = ^Test(Packer|VirtCustomize)$$
e2e-bake: e2e-bake-build ## run the commands of docs/images.md with Packer and virt-customize (needs micromamba)
	$(e2e_cases)

e2e-all: e2e-bake-build
e2e-bake-build: e2e-harness $(CLOUD)/plain.qcow2 $(CLOUD)/.mirror $(CLOUD)/.guestfs $(CLOUD)/.packer

$(CLOUD)/.guestfs: $(call e2e_stamps,root-cloud) test/e2e/install.sh $(call rebuild_if_gone,$(CLOUD)/guestfs)
	$(E2E_ROOT) env SUITE=trixie test/e2e/install.sh $(CLOUD)/root $(CLOUD)/guestfs guestfs-tools
	@touch $@

$(CLOUD)/.packer: test/tools/packer.sh $(call rebuild_if_gone,$(CLOUD)/packer) | test-deps go
	test/tools/packer.sh $(CLOUD)/packer
	@touch $@

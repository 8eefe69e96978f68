# Machines that imitate Ubuntu 24.04 and 26.04, over the root of Debian 13 in plain/machine.mk. The first runs the Kubernetes of
# common/machine.mk. The second needs a newer one, and runs that of debian13/machine.mk.
#
# Below build/e2e/shapes are
#
#   24.04, 26.04   to be laid over the root: what Ubuntu's cloud image has
#   containerd     containerd 2 in packages with Ubuntu's names
#   mirror-*       the package sources that take the place of Ubuntu's and Kubernetes' own

SHAPES := $(E2E)/shapes

# $(call shapes_layer,NAME,PACKAGES,FILES,COMMAND): a new root makes its layers anew, because they have its list of packages.
define shapes_layer
$(call e2e_result,shape-$(1),$(SHAPES)/$(1),test/e2e/machines/common/install.sh $(3),$(2),\
	$(E2E_ROOT) env SUITE=trixie THEN='$(4)' test/e2e/machines/common/install.sh $(PLAIN13)/root $(SHAPES)/$(1) $(2))
$$(call e2e_stamps,shape-$(1)): $(call e2e_stamps,root-plain13)
endef

UBUNTU_FILES := test/e2e/machines/ubuntu/shape.sh $(sort $(shell find test/e2e/machines/ubuntu/all test/e2e/machines/ubuntu/26.04 -type f))
UBUNTU_PACKAGES := apparmor needrestart unattended-upgrades tzdata
$(eval $(call shapes_layer,24.04,$(UBUNTU_PACKAGES) systemd-timesyncd,$(UBUNTU_FILES),test/e2e/machines/ubuntu/shape.sh 24.04))
$(eval $(call shapes_layer,26.04,$(UBUNTU_PACKAGES) chrony rust-coreutils sudo-rs,$(UBUNTU_FILES),test/e2e/machines/ubuntu/shape.sh 26.04))

$(eval $(call e2e_result,shape-containerd,$(SHAPES)/containerd,test/e2e/machines/ubuntu/containerd.sh,$(call e2e_stamps,containerd2),\
	test/e2e/machines/ubuntu/containerd.sh $(DEBIAN13)/containerd2 $(CONTAINERD2_VERSION) $(SHAPES)/containerd))
$(call e2e_stamps,shape-containerd): | $(call e2e_stamps,containerd2)

# $(call shapes_mirror,RELEASE,LAYER,STAMP OF THE LAYER)
define shapes_mirror
$(SHAPES)/.mirror-$(1): $(3) $(call e2e_stamps,root-plain13 shape-containerd) test/e2e/machines/common/mirror.sh \
		$(call rebuild_if_gone,$(SHAPES)/mirror-$(1))
	$(E2E_ROOT) env SUITE=trixie ADDED=$(SHAPES)/containerd \
		test/e2e/machines/common/mirror.sh $(PLAIN13)/root $(2) $(E2E)/bin/cni $(SHAPES)/mirror-$(1) runc tzdata tzdata-legacy
	@touch $$@
endef
$(eval $(call shapes_mirror,24.04,$(E2E)/layer,$(E2E)/.stamps/layer))
$(eval $(call shapes_mirror,26.04,$(DEBIAN13)/layer,$(DEBIAN13)/.layer))

machine-Ubuntu: $(call e2e_stamps,root-plain13 shape-containerd)
case-Ubuntu_2404: $(SHAPES)/.mirror-24.04 $(call e2e_stamps,shape-24.04)
case-Ubuntu_2604: $(SHAPES)/.mirror-26.04 $(call e2e_stamps,shape-26.04)

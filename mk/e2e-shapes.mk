# Machines that are made of Debian 13's packages: in the shape of Ubuntu 24.04 and 26.04, and with keepalived 2.3. They run the
# Kubernetes of e2e.mk.
#
# Needs the targets and functions of e2e.mk and e2e-debian13.mk. Below build/e2e/shapes are
#
#   root           Debian 13 before its first boot, without containerd and Kubernetes
#   keepalived     to be laid over root: containerd and keepalived
#   24.04, 26.04   to be laid over root: what Ubuntu's cloud image has
#   containerd     containerd 2 in packages with Ubuntu's names
#   mirror         the package sources that take the place of Ubuntu's and Kubernetes' own

SHAPES := $(E2E)/shapes

.PHONY: e2e-shapes e2e-shapes-build
e2e-shapes: CASES = ^Test(UbuntuShape|VirtualIPOnDebian13)
e2e-shapes: e2e-shapes-build ## boot the spec of gen init on machines in Ubuntu's shape, and a virtual IP on Debian 13
	$(e2e_cases)

e2e-all: e2e-shapes-build

$(eval $(call e2e_result,root-shapes,$(SHAPES)/root,test/e2e/root.sh $(shell find test/e2e/machine -type f),,\
	$(E2E_ROOT) env SUITE=trixie test/e2e/root.sh $(SHAPES)/root))

# $(call shapes_layer,NAME,PACKAGES,FILES,COMMAND): a new root makes its layers anew, because they have its list of packages.
define shapes_layer
$(call e2e_result,shape-$(1),$(SHAPES)/$(1),test/e2e/install.sh $(3),$(2),\
	$(E2E_ROOT) env SUITE=trixie THEN='$(4)' test/e2e/install.sh $(SHAPES)/root $(SHAPES)/$(1) $(2))
$$(call e2e_stamps,shape-$(1)): $(call e2e_stamps,root-shapes)
endef

UBUNTU_FILES := test/e2e/ubuntu/shape.sh $(sort $(shell find test/e2e/ubuntu/all test/e2e/ubuntu/26.04 -type f))
UBUNTU_PACKAGES := apparmor needrestart unattended-upgrades tzdata
$(eval $(call shapes_layer,keepalived,containerd runc keepalived systemd-timesyncd tzdata tzdata-legacy))
$(eval $(call shapes_layer,24.04,$(UBUNTU_PACKAGES) systemd-timesyncd,$(UBUNTU_FILES),test/e2e/ubuntu/shape.sh 24.04))
$(eval $(call shapes_layer,26.04,$(UBUNTU_PACKAGES) chrony rust-coreutils sudo-rs,$(UBUNTU_FILES),test/e2e/ubuntu/shape.sh 26.04))

$(eval $(call e2e_result,shape-containerd,$(SHAPES)/containerd,test/e2e/ubuntu/containerd.sh,$(call e2e_stamps,containerd2),\
	test/e2e/ubuntu/containerd.sh $(DEBIAN13)/containerd2 $(CONTAINERD2_VERSION) $(SHAPES)/containerd))
$(call e2e_stamps,shape-containerd): | $(call e2e_stamps,containerd2)

$(SHAPES)/.mirror: $(E2E)/.stamps/layer $(call e2e_stamps,root-shapes shape-containerd) test/e2e/mirror.sh $(call rebuild_if_gone,$(SHAPES)/mirror)
	$(E2E_ROOT) env SUITE=trixie ADDED=$(SHAPES)/containerd \
		test/e2e/mirror.sh $(SHAPES)/root $(E2E)/layer $(E2E)/bin/cni $(SHAPES)/mirror runc tzdata tzdata-legacy
	@touch $@

e2e-shapes-build: e2e-harness $(E2E)/.stamps/layer $(SHAPES)/.mirror $(call e2e_stamps,shape-keepalived shape-24.04 shape-26.04)

# Machines whose OS is already installed. They have the root and the mirrors of apply/machine.mk, and the cases give them an owner.
#
# Below build/e2e/installed are
#
#   ifupdown  to be laid over the root: ifupdown in place of cloud-init and netplan, as Debian's installer leaves a machine
#   ufw       the same with ufw and nftables, which are not enabled
#   rocky     to be laid over the root: dnf, NetworkManager and firewalld, and the name of Rocky Linux 9
#   rpms      the repositories of RPMs

INSTALLED := $(E2E)/installed
installed_layer = $(E2E_ROOT) env THEN='test/e2e/machines/installed/shape.sh $(1)' test/e2e/machines/common/install.sh \
	$(PLAIN)/root $(INSTALLED)/$(2) $(3)
INSTALLED_FILES := $(addprefix test/e2e/machines/,common/install.sh installed/shape.sh apply/dnf.sh)

$(eval $(call e2e_result,installed-ifupdown,$(INSTALLED)/ifupdown,$(INSTALLED_FILES),,\
	$(call installed_layer,ifupdown,ifupdown,ifupdown)))
$(eval $(call e2e_result,installed-ufw,$(INSTALLED)/ufw,$(INSTALLED_FILES),,$(call installed_layer,ifupdown,ufw,ifupdown ufw nftables)))
$(eval $(call e2e_result,installed-rocky,$(INSTALLED)/rocky,$(INSTALLED_FILES),,\
	$(call installed_layer,rocky,rocky,rpm dnf network-manager firewalld nftables)))
$(call e2e_stamps,installed-ifupdown installed-ufw installed-rocky): $(call e2e_stamps,root-plain)

$(INSTALLED)/rpms/KEY: $(APPLY)/.mirror test/e2e/machines/apply/rpms.sh
	test/e2e/machines/apply/rpms.sh $(APPLY)/mirror/debian $(@D) $(APPLY)/older/layer

machine-Installed: machine-Apply $(call e2e_stamps,installed-ifupdown)
case-Installed_InUse case-Installed_Defaults: $(call e2e_stamps,installed-ufw)
case-Installed_Dnf: $(INSTALLED)/rpms/KEY $(call e2e_stamps,installed-rocky)

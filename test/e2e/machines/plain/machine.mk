# Machines that have only Debian 12. They install containerd and the newest Kubernetes from the test's own package sources.
#
# Below build/e2e/plain are
#
#   root    the disk of a machine before its first boot, without containerd and Kubernetes
#   mirror  the package sources that take the place of Debian's and Kubernetes' own

PLAIN := $(E2E)/plain

machine-Plain: $(PLAIN)/.mirror

$(eval $(call e2e_result,root-plain,$(PLAIN)/root,$(E2E_ROOT_FILES),,\
	$(E2E_ROOT) test/e2e/machines/common/root.sh $(PLAIN)/root))

$(PLAIN)/.mirror: $(DEBIAN13)/.layer $(call e2e_stamps,root-plain) test/e2e/machines/common/mirror.sh $(call rebuild_if_gone,$(PLAIN)/mirror)
	$(E2E_ROOT) test/e2e/machines/common/mirror.sh $(PLAIN)/root $(DEBIAN13)/layer $(E2E)/bin/cni $(PLAIN)/mirror containerd runc
	@touch $@

# The cases of the harness itself boot the root alone.
machine-Host: $(call e2e_stamps,root-plain)

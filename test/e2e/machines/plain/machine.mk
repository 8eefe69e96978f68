# Machines that have only Debian. They install containerd and the newest Kubernetes from the test's own package sources.
#
# Below build/e2e are
#
#   plain/root      Debian 12 before its first boot, without containerd and Kubernetes
#   plain13/root    the same with Debian 13
#   plain13/mirror  the package sources that take the place of Debian 13's and Kubernetes' own
#   runc            a current runc, for the package that stands in for Docker's containerd.io

PLAIN := $(E2E)/plain
PLAIN13 := $(E2E)/plain13

$(eval $(call e2e_result,root-plain,$(PLAIN)/root,$(E2E_ROOT_FILES),,\
	$(E2E_ROOT) test/e2e/machines/common/root.sh $(PLAIN)/root))
$(eval $(call e2e_result,root-plain13,$(PLAIN13)/root,$(E2E_ROOT_FILES),,\
	$(E2E_ROOT) env SUITE=trixie test/e2e/machines/common/root.sh $(PLAIN13)/root))
$(eval $(call e2e_result,runc,$(E2E)/runc,/dev/null,,\
	micromamba create --quiet --yes --prefix $(abspath $(E2E))/runc --override-channels --channel conda-forge runc))

machine-Plain: $(DEBIAN13)/.layer
case-Plain_FirstScreen: $(PLAIN13)/.mirror $(call e2e_stamps,containerd2 runc)

$(PLAIN13)/.mirror: $(DEBIAN13)/.layer $(call e2e_stamps,root-plain13) test/e2e/machines/common/mirror.sh \
		$(call rebuild_if_gone,$(PLAIN13)/mirror)
	$(E2E_ROOT) env SUITE=trixie test/e2e/machines/common/mirror.sh $(PLAIN13)/root $(DEBIAN13)/layer $(E2E)/bin/cni $(PLAIN13)/mirror \
		containerd tzdata tzdata-legacy
	@touch $@

# The cases of the harness itself boot the root alone.
machine-Host: $(call e2e_stamps,root-plain)

# The README's first screen on a machine that has only Debian 12: test/e2e boots the spec that gen init writes. The machine
# installs containerd and the newest Kubernetes from the test's own package sources.
#
# Needs the targets and functions of e2e.mk and e2e-debian13.mk. Below build/e2e/readme are
#
#   root    the disk of a machine before its first boot, without containerd and Kubernetes
#   mirror  the package sources that take the place of Debian's and Kubernetes' own

README := $(E2E)/readme

.PHONY: e2e-readme e2e-readme-build
e2e-readme: CASES = ^TestV_FirstScreen
e2e-readme: e2e-readme-build ## boot the README's spec as gen init writes it, and install everything at first boot
	$(e2e_cases)

e2e-all: e2e-readme-build
e2e-readme-build: e2e-harness $(README)/.mirror

$(eval $(call e2e_result,root-readme,$(README)/root,test/e2e/root.sh $(shell find test/e2e/machine -type f),,\
	$(E2E_ROOT) test/e2e/root.sh $(README)/root))

$(README)/.mirror: $(DEBIAN13)/.layer $(call e2e_stamps,root-readme) test/e2e/mirror.sh $(call rebuild_if_gone,$(README)/mirror)
	$(E2E_ROOT) test/e2e/mirror.sh $(README)/root $(DEBIAN13)/layer $(E2E)/bin/cni $(README)/mirror containerd runc
	@touch $@

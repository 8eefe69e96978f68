# A cluster whose control planes share an address that moves: test/e2e cuts the power of the machine that has it, pauses that machine and ends
# its API server.
#
# Needs the targets and functions of e2e.mk. build/e2e/virtual-ip/root is the disk of a machine before its first boot, with keepalived.

VIRTUAL_IP := $(E2E)/virtual-ip

.PHONY: e2e-virtual-ip e2e-virtual-ip-build
e2e-virtual-ip: CASES = ^TestZ_
e2e-virtual-ip: e2e-virtual-ip-build ## boot three control planes with kubernetes.virtualIP, and take the address away from one after the other
	$(e2e_cases)

e2e-all: e2e-virtual-ip-build
e2e-virtual-ip-build: e2e-build

$(eval $(call e2e_result,root-keepalived,$(VIRTUAL_IP)/root,test/e2e/root.sh $(shell find test/e2e/machine -type f),keepalived,\
	$(E2E_ROOT) test/e2e/root.sh $(VIRTUAL_IP)/root containerd runc keepalived))

e2e-virtual-ip-build: $(call e2e_stamps,root-keepalived)

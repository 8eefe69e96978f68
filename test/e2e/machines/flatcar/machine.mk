# Machines that Ignition sets up: as containers (Flatcar), and under QEMU (FlatcarVM). Flatcar itself is not at hand, so their root is
# Debian 12 changed to imitate it. Ignition's own engine writes the boot config to that root before the first start.
#
# Below build/e2e/flatcar are
#
#   root      the disk of a machine before Ignition
#   disk      the same for a machine under QEMU, with a kernel, and an initramfs that has Ignition
#   initramfs.img  an initramfs in Flatcar's shape, in which the power goes
#   programs  what the machines fetch, as a web server has to serve it on http://10.77.0.1:8080/

FLATCAR := $(E2E)/flatcar

# Some cases also have machines with cloud-init, which are those of common/machine.mk.
machine-Flatcar: $(FLATCAR)/.programs $(FLATCAR)/.root $(TOOL_ignition)
machine-FlatcarVM: machine-Flatcar $(FLATCAR)/.disk
case-FlatcarVM_CutAfterIgnition: $(FLATCAR)/initramfs.img

$(eval $(call e2e_program,crictl,crictl,sigs.k8s.io/cri-tools/cmd/crictl,-s -w))

$(FLATCAR)/.root: $(E2E)/.stamps/layer $(shell find test/e2e/machines/flatcar -type f) $(call rebuild_if_gone,$(FLATCAR)/root)
	@mkdir -p $(FLATCAR)
	$(E2E_ROOT) test/e2e/machines/flatcar/root.sh $(E2E)/root $(E2E)/layer/opt/images $(FLATCAR)/root
	@touch $@

$(FLATCAR)/.disk: $(FLATCAR)/.root $(E2E)/.stamps/disk $(TOOL_ignition) test/e2e/machines/flatcar/disk.sh $(call rebuild_if_gone,$(FLATCAR)/disk)
	$(E2E_ROOT) test/e2e/machines/flatcar/disk.sh $(FLATCAR)/root $(E2E)/disk $(TOOLS)/ignition $(FLATCAR)/disk
	@touch $@

$(FLATCAR)/initramfs.img: $(FLATCAR)/.disk $(TOOL_ignition) test/e2e/machines/flatcar/initramfs.sh $(shell find test/e2e/machines/flatcar/initramfs -type f)
	$(E2E_ROOT) test/e2e/machines/flatcar/initramfs.sh $(FLATCAR)/disk $(TOOLS)/ignition $@

# The archives have the same contents as the released ones, as far as the machines use them.
$(FLATCAR)/.programs: $(call e2e_stamps,programs crictl) $(call rebuild_if_gone,$(FLATCAR)/programs)
	@mkdir -p $(FLATCAR)/programs
	cp -l --force $(E2E)/bin/kubeadm $(E2E)/bin/kubelet $(E2E)/bin/kubectl $(FLATCAR)/programs
	tar -czf $(FLATCAR)/programs/crictl -C $(E2E)/bin crictl
	tar -czf $(FLATCAR)/programs/cni-plugins -C $(E2E)/bin/cni ./bridge ./loopback ./host-local ./portmap
	@touch $@

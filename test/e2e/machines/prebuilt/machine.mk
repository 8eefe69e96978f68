# The machines that CI boots. They have the root of plain/machine.mk, and install programs that Debian and conda-forge have built.
# Only flannel, which neither of them has, and pause are compiled.
#
# Below build/e2e/prebuilt are
#
#   bin     Kubernetes, etcd, CoreDNS and the CNI plugins
#   base    what the container images have in addition to their programs, with nginx
#   layer   the packages' files, and the archives of container images
#   mirror  the package sources that take the place of Debian's and Kubernetes' own
#
# PrebuiltVM has the same programs in its image, and runs under QEMU:
#
#   disk         the layer over the root of common/machine.mk
#   next-kernel  a package source with a newer kernel

PREBUILT_ETCD := $(shell sed -n 's|.*imageTag: \([^}]*\)}.*|\1|p' test/e2e/specs/prebuilt.yaml)

machine-Prebuilt: $(PREBUILT)/.mirror
machine-PrebuiltVM: $(PREBUILT)/.disk

$(eval $(call e2e_result,prebuilt-base,$(PREBUILT)/base,test/e2e/machines/common/base.sh $(addprefix test/e2e/machines/prebuilt/,base.sh nginx.conf),,\
	$(E2E_ROOT) test/e2e/machines/prebuilt/base.sh $(PREBUILT)/base))

# The programs come first, so that a missing micromamba is noticed at once. In the image of nginx, web is nginx itself.
$(PREBUILT)/.layer: $(call e2e_stamps,prebuilt prebuilt-base flanneld flannel) $(E2E_LAYER_FILES) test/e2e/specs/prebuilt.yaml \
		$(call rebuild_if_gone,$(PREBUILT)/layer)
	CGO_ENABLED=0 go build -buildvcs=false -ldflags '-s -w' -o $(PREBUILT)/bin/ ./test/e2e/programs/pause ./test/e2e/programs/images
	cp $(E2E)/bin/flanneld $(PREBUILT)/bin
	cp $(E2E)/bin/cni/flannel $(PREBUILT)/bin/cni
	cp $(PREBUILT)/base/usr/sbin/nginx $(PREBUILT)/bin/web
	$(E2E_ROOT) test/e2e/machines/common/layer.sh $(PREBUILT)/bin $(PREBUILT)/base $(PREBUILT)/layer -etcd-tag $(PREBUILT_ETCD)
	@touch $@

$(PREBUILT)/.mirror: $(PREBUILT)/.layer $(call e2e_stamps,root-plain) test/e2e/machines/common/mirror.sh $(call rebuild_if_gone,$(PREBUILT)/mirror)
	$(E2E_ROOT) test/e2e/machines/common/mirror.sh $(PLAIN)/root $(PREBUILT)/layer $(PREBUILT)/bin/cni $(PREBUILT)/mirror containerd runc
	@touch $@

$(PREBUILT)/.disk: $(PREBUILT)/.layer $(call e2e_stamps,root) test/e2e/machines/common/disk.sh $(call rebuild_if_gone,$(PREBUILT)/disk)
	$(E2E_ROOT) test/e2e/machines/common/disk.sh $(E2E)/root $(PREBUILT)/layer $(PREBUILT)/disk systemd-timesyncd
	@touch $@

$(eval $(call e2e_result,next-kernel,$(PREBUILT)/next-kernel,test/e2e/machines/prebuilt/next-kernel.sh,,\
	test/e2e/machines/prebuilt/next-kernel.sh $(PREBUILT)/next-kernel))
case-PrebuiltVM_NextKernel: $(call e2e_stamps,next-kernel)

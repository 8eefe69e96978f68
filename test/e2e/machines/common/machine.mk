# What several kinds of machines are made of. Below build/e2e are
#
#   bin    Kubernetes and the CNI plugins of prebuilt/bin, Helm from conda-forge, and etcd, CoreDNS and flannel of test/e2e/programs
#   root   Debian 12 with containerd before its first boot
#   base   what the images of kube-proxy and flannel have in addition to their programs
#   layer  to be laid over root: Kubernetes, the CNI plugins, and the archives of container images
#   disk   root and layer as the disk of a machine under QEMU

PREBUILT := $(E2E)/prebuilt
PREBUILT_KUBERNETES := $(shell sed -n 's|^    version: v||p' test/e2e/specs/prebuilt.yaml)
E2E_KUBERNETES_PROGRAMS := kubeadm kubelet kubectl kube-apiserver kube-controller-manager kube-scheduler kube-proxy
E2E_HELM := kubernetes-helm=4
E2E_ROOT_FILES := test/e2e/machines/common/root.sh $(sort $(shell find test/e2e/machines/common/root -type f))
E2E_LAYER_FILES := test/e2e/machines/common/layer.sh \
	$(shell find test/e2e/machines/common/layer $(addprefix test/e2e/programs/,images pause web) -type f)

$(eval $(call e2e_result,prebuilt,$(PREBUILT)/bin,test/e2e/machines/prebuilt/programs.sh test/e2e/programs/conda-kubernetes.sh,$(PREBUILT_KUBERNETES),\
	test/e2e/machines/prebuilt/programs.sh $(PREBUILT_KUBERNETES) $(PREBUILT)/bin))
$(eval $(call e2e_result,programs,$(E2E)/bin/kubeadm,/dev/null,,\
	mkdir -p $(E2E)/bin/cni && ln -f -t $(E2E)/bin $(addprefix $(PREBUILT)/bin/,$(E2E_KUBERNETES_PROGRAMS)) && \
	ln -f -t $(E2E)/bin/cni $(addprefix $(PREBUILT)/bin/cni/,bridge loopback host-local portmap) && cp $(TOOLS)/etcd-3.6 $(E2E)/bin/etcd))
$(call e2e_stamps,programs): $(call e2e_stamps,prebuilt) $(TOOL_etcd-3.6)
$(eval $(call e2e_result,helm,$(E2E)/bin/helm,/dev/null,$(E2E_HELM),\
	micromamba create --quiet --yes --prefix $(abspath $(E2E))/helm --override-channels --channel conda-forge $(E2E_HELM) && \
	install $(E2E)/helm/bin/helm $(E2E)/bin))
$(eval $(call e2e_program,coredns,coredns,.,-s -w))
# CI waits for these two, so they are compiled the quick way.
$(eval $(call e2e_program,flanneld,flannel,.,-s -w,$(quick_build)))
$(eval $(call e2e_program,cni/flannel,cniplugins,github.com/containernetworking/plugins/plugins/meta/flannel,-s -w,$(quick_build)))

$(eval $(call e2e_result,root,$(E2E)/root,$(E2E_ROOT_FILES),nftables,\
	$(E2E_ROOT) test/e2e/machines/common/root.sh $(E2E)/root containerd runc nftables))
$(eval $(call e2e_result,base,$(E2E)/base,test/e2e/machines/common/base.sh,,$(E2E_ROOT) test/e2e/machines/common/base.sh $(E2E)/base))

# Programs of our own module: those in the images, and the one that makes the images.
e2e_own_programs = CGO_ENABLED=0 go build -buildvcs=false -ldflags '-s -w' -o $(E2E)/bin/ $(addprefix ./test/e2e/programs/,pause web images)

# The layer does not read the root. It waits for it, so that other rules can depend on the layer alone.
$(E2E)/.stamps/layer: $(call e2e_stamps,programs coredns flanneld flannel root base) \
		$(E2E_LAYER_FILES) $(call rebuild_if_gone,$(E2E)/layer)
	$(e2e_own_programs)
	$(E2E_ROOT) test/e2e/machines/common/layer.sh $(E2E)/bin $(E2E)/base $(E2E)/layer
	@touch $@

# The disk has a kernel too, and the images in containerd's store.
$(E2E)/.stamps/disk: $(E2E)/.stamps/layer test/e2e/machines/common/disk.sh $(call rebuild_if_gone,$(E2E)/disk)
	$(E2E_ROOT) test/e2e/machines/common/disk.sh $(E2E)/root $(E2E)/layer $(E2E)/disk systemd-timesyncd
	@touch $@

# Debian 13 with the newest Kubernetes and the newest containerd. The root is that of debian13/machine.mk.
#
# Below build/e2e/newest are
#
#   bin          Kubernetes, and the programs of its container images
#   layer        to be laid over the root: Kubernetes, the CNI plugins, and the archives of container images
#   containerd2  to be laid over both: containerd in the place of Debian's own

NEWEST := $(E2E)/newest

NEWEST_KUBERNETES := $(shell sed -n 's|^require k8s.io/kubernetes ||p' test/e2e/programs/kubernetes-v1.38/go.mod)
$(eval $(call e2e_result,kubernetes-v1.38,$(NEWEST)/bin/kubeadm,$(wildcard test/e2e/programs/kubernetes-v1.38/*),$(DEBIAN13_PROGRAMS),\
	$(call debian13_build,test/e2e/programs/kubernetes-v1.38) -ldflags '$(call kubeadm_ldflags,$(NEWEST_KUBERNETES))' \
		-o '$(CURDIR)/$(NEWEST)/bin/' $(DEBIAN13_PROGRAMS)))

NEWEST_CONTAINERD := $(shell sed -n 's|^require $(CONTAINERD2) v||p' test/e2e/programs/containerd/go.mod)
$(eval $(call e2e_result,containerd-newest,$(NEWEST)/containerd2/usr/bin/containerd,$(wildcard test/e2e/programs/containerd/*),\
	$(CONTAINERD2_PROGRAMS),\
	$(call debian13_build,test/e2e/programs/containerd) -tags no_btrfs$$(comma)no_devmapper$$(comma)no_zfs \
		-ldflags '-s -w -X $(CONTAINERD2)/version.Version=$(NEWEST_CONTAINERD)' \
		-o '$(CURDIR)/$(NEWEST)/containerd2/usr/bin/' $(CONTAINERD2_PROGRAMS)))

machine-Newest: $(NEWEST)/.layer $(call e2e_stamps,root-debian13 containerd-newest)

# etcd and CoreDNS are those of Kubernetes 1.37, under the tags that this kubeadm asks for.
$(NEWEST)/.layer: $(call e2e_stamps,base kubernetes-v1.38 etcd-v3.7.0 coredns-v1.14.6 flanneld flannel programs) \
	$(E2E_LAYER_FILES) $(call rebuild_if_gone,$(NEWEST)/layer)
	CGO_ENABLED=0 go build -buildvcs=false -ldflags '-s -w' -o $(NEWEST)/bin/ $(addprefix ./test/e2e/programs/,pause web images)
	cp -rl --force $(E2E)/bin/cni $(E2E)/bin/flanneld $(DEBIAN13)/bin/etcd $(DEBIAN13)/bin/coredns $(NEWEST)/bin
	$(E2E_ROOT) test/e2e/machines/common/layer.sh $(NEWEST)/bin $(E2E)/base $(NEWEST)/layer
	@touch $@

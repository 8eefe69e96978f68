# The tutorial's machines, which install signed RPMs with yum, and run Docker and Kubernetes 1.17: as containers (CentOS7), and under
# QEMU (CentOS7VM). CentOS 7 itself cannot be had any more, so their root is Debian 12 with rpm, and dnf as yum.
#
# Each folder below build/e2e/centos7 can be used alone:
#
#   kubernetes    the programs of Kubernetes, from conda-forge
#   root          the disk of a machine before its first boot, without Docker and Kubernetes
#   layer         to be laid over root: what CentOS 7's image has and Debian's has not, and the archives of container images in opt/images
#   container     to be laid over both, on machines that are containers and only there
#   repositories  the package sources that the spec names, as a web server has to serve them on http://10.77.0.1:8080/

TUTORIAL := $(E2E)/centos7
TUTORIAL_KUBERNETES := $(TUTORIAL)/kubernetes
TUTORIAL_VERSION := $(shell sed -n 's|^    version: v||p' test/e2e/specs/centos7.yaml)

machine-CentOS7: $(TUTORIAL)/.stamp
machine-CentOS7VM: $(TUTORIAL)/disk/.stamp

# Packages: the programs of rpm and yum, those that make the repositories, and the libraries that the programs in the
# RPMs load.
TUTORIAL_PACKAGES := rpm dnf createrepo-c gpg-agent gpgconf libdevmapper1.02.1 libseccomp2 libapparmor1 libedit2 pigz xz-utils
$(eval $(call e2e_result,root-centos7,$(TUTORIAL)/root,$(E2E_ROOT_FILES),$(TUTORIAL_PACKAGES),\
	$(E2E_ROOT) test/e2e/machines/common/root.sh $(TUTORIAL)/root $(TUTORIAL_PACKAGES)))

$(eval $(call e2e_result,kubernetes-v1.17,$(TUTORIAL_KUBERNETES),test/e2e/programs/conda-kubernetes.sh,$(TUTORIAL_VERSION),\
	test/e2e/programs/conda-kubernetes.sh $(TUTORIAL_VERSION) $(TUTORIAL_KUBERNETES)))

# This is the release that kubeadm 1.17 names. Newer ones ask the API for things that it does not have.
$(eval $(call e2e_result,coredns-v1.6.5,$(TUTORIAL)/bin/coredns,$(wildcard test/e2e/programs/coredns/v1.6.5.*) test/e2e/programs/coredns/main.go,,\
	GOWORK=off GOFLAGS= CGO_ENABLED=0 go -C test/e2e/programs/coredns build -modfile=v1.6.5.mod -mod=readonly -buildvcs=false -ldflags '-s -w' -o '$(CURDIR)/$(TUTORIAL)/bin/coredns' .))

$(TUTORIAL)/.repositories: $(call e2e_stamps,root-centos7 kubernetes-v1.17 programs) \
	$(shell find test/e2e/machines/centos7/rpms.sh test/e2e/machines/centos7/packages test/e2e/machines/common/layer -type f) $(call rebuild_if_gone,$(TUTORIAL)/repositories)
	$(E2E_ROOT) test/e2e/machines/centos7/rpms.sh $(TUTORIAL)/root $(TUTORIAL_KUBERNETES) $(E2E)/bin/cni $(TUTORIAL)/repositories
	@touch $@

$(TUTORIAL)/.images: $(call e2e_stamps,base kubernetes-v1.17 coredns-v1.6.5 programs flanneld flannel) \
	$(shell find test/e2e/programs/images test/e2e/programs/pause test/e2e/programs/web -type f) $(call rebuild_if_gone,$(TUTORIAL)/images)
	$(e2e_own_programs)
	@mkdir -p $(TUTORIAL)/images
	$(E2E)/bin/images -programs $(TUTORIAL_KUBERNETES):$(TUTORIAL)/bin:$(E2E)/bin -base $(E2E)/base -out $(TUTORIAL)/images \
		-repository registry.aliyuncs.com/google_containers -nginx docker.io/library/nginx:1.14-alpine \
		-flannel docker.io/rancher/mirrored-flannelcni-flannel:v0.20.0 -flannel-cni docker.io/rancher/mirrored-flannelcni-flannel-cni-plugin:v1.1.0
	@touch $@

$(TUTORIAL)/.stamp: $(TUTORIAL)/.repositories $(TUTORIAL)/.images $(shell find test/e2e/machines/centos7/layer.sh test/e2e/machines/centos7/layer test/e2e/machines/centos7/container -type f) \
	$(call rebuild_if_gone,$(TUTORIAL)/layer)
	$(E2E_ROOT) test/e2e/machines/centos7/layer.sh $(TUTORIAL)/root $(TUTORIAL)/repositories $(TUTORIAL)/images $(TUTORIAL)/layer
	$(E2E_ROOT) cp -r --no-preserve=ownership test/e2e/machines/centos7/container $(TUTORIAL)/
	@touch $@

# The disk of a whole machine: everything that a CentOS 7 machine has before its first boot, and a kernel.
$(TUTORIAL)/disk/.stamp: $(TUTORIAL)/.stamp test/e2e/machines/common/disk.sh $(call rebuild_if_gone,$(TUTORIAL)/disk)
	$(E2E_ROOT) test/e2e/machines/common/disk.sh $(TUTORIAL)/root $(TUTORIAL)/layer $(TUTORIAL)/disk
	@touch $@

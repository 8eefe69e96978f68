# The tutorial's cluster on real programs: test/e2e boots examples/e2e/centos7.yaml, whose machines install signed RPMs with yum, and run Docker and
# Kubernetes 1.17.4. CentOS 7 itself cannot be had any more, so the machines' root is Debian 12 with rpm, and dnf as yum.
#
# Needs the targets and functions of e2e.mk. Each folder below build/e2e/centos7 can be used alone:
#
#   root          the disk of a machine before its first boot, without Docker and Kubernetes
#   layer         to be laid over root: what CentOS 7's image has and Debian's has not, and the archives of container images in opt/images
#   container     to be laid over both, on machines that are containers and only there
#   repositories  the package sources that the spec names, as a web server has to serve them on http://10.77.0.1:8080/

TUTORIAL := $(E2E)/centos7
TUTORIAL_KUBERNETES := $(E2E)/kubernetes-v1.17.4

.PHONY: e2e-tutorial e2e-tutorial-vm e2e-tutorial-build
e2e-tutorial: CASES = ^TestL_
e2e-tutorial: e2e-tutorial-build ## boot the tutorial's own cluster: packages by yum, Docker, Kubernetes 1.17.4 (CASES=TestM_: another case of it)
	$(e2e_cases)

e2e-tutorial-vm: e2e-tutorial-build $(TUTORIAL)/disk/.stamp ## boot one whole machine of the tutorial's profile under QEMU, in ipvs mode
	$(e2e_cases) -test.run '^TestK_WholeCentOS7'

e2e-tutorial-build: e2e-harness $(TUTORIAL)/.stamp

# Packages: the programs of rpm and yum, those that make the repositories, and the libraries that the programs in the
# RPMs load.
TUTORIAL_PACKAGES := rpm dnf createrepo-c gpg-agent gpgconf libdevmapper1.02.1 libseccomp2 libapparmor1 libedit2 pigz xz-utils
$(eval $(call e2e_result,root-centos7,$(TUTORIAL)/root,test/e2e/root.sh $(shell find test/e2e/machine -type f),$(TUTORIAL_PACKAGES),\
	$(E2E_ROOT) test/e2e/root.sh $(TUTORIAL)/root $(TUTORIAL_PACKAGES)))

$(eval $(call e2e_result,kubernetes-v1.17.4,$(TUTORIAL_KUBERNETES)/bin,$(wildcard test/e2e/kubernetes-v1.17.4/*),,\
	test/e2e/kubernetes-v1.17.4/build.sh $(TUTORIAL_KUBERNETES) '$(call kubeadm_ldflags,v1.17.4)'))

# This is the release that kubeadm 1.17.4 names. Newer ones ask the API for things that it does not have.
$(eval $(call e2e_result,coredns-v1.6.5,$(TUTORIAL)/bin/coredns,$(wildcard test/e2e/coredns/v1.6.5.*) test/e2e/coredns/main.go,,\
	GOWORK=off GOFLAGS= CGO_ENABLED=0 go -C test/e2e/coredns build -modfile=v1.6.5.mod -mod=readonly -buildvcs=false -ldflags '-s -w' -o '$(CURDIR)/$(TUTORIAL)/bin/coredns' .))

$(TUTORIAL)/.repositories: $(call e2e_stamps,root-centos7 kubernetes-v1.17.4 bridge loopback host-local portmap) \
	$(shell find test/e2e/centos7/rpms.sh test/e2e/centos7/packages test/e2e/layer -type f) $(call rebuild_if_gone,$(TUTORIAL)/repositories)
	$(E2E_ROOT) test/e2e/centos7/rpms.sh $(TUTORIAL)/root $(TUTORIAL_KUBERNETES)/bin $(E2E)/bin/cni $(TUTORIAL)/repositories
	@touch $@

$(TUTORIAL)/.images: $(call e2e_stamps,base kubernetes-v1.17.4 coredns-v1.6.5 etcd flanneld flannel) \
	$(shell find test/e2e/images test/e2e/pause test/e2e/web -type f) $(call rebuild_if_gone,$(TUTORIAL)/images)
	$(e2e_own_programs)
	@mkdir -p $(TUTORIAL)/images
	$(E2E)/bin/images -programs $(TUTORIAL_KUBERNETES)/bin:$(TUTORIAL)/bin:$(E2E)/bin -base $(E2E)/base -out $(TUTORIAL)/images \
		-repository registry.aliyuncs.com/google_containers -nginx docker.io/library/nginx:1.14-alpine \
		-flannel docker.io/rancher/mirrored-flannelcni-flannel:v0.20.0 -flannel-cni docker.io/rancher/mirrored-flannelcni-flannel-cni-plugin:v1.1.0
	@touch $@

$(TUTORIAL)/.stamp: $(TUTORIAL)/.repositories $(TUTORIAL)/.images $(shell find test/e2e/centos7/layer.sh test/e2e/centos7/layer test/e2e/centos7/container -type f) \
	$(call rebuild_if_gone,$(TUTORIAL)/layer)
	$(E2E_ROOT) test/e2e/centos7/layer.sh $(TUTORIAL)/root $(TUTORIAL)/repositories $(TUTORIAL)/images $(TUTORIAL)/layer
	$(E2E_ROOT) cp -r --no-preserve=ownership test/e2e/centos7/container $(TUTORIAL)/
	@touch $@

# The disk of a whole machine: everything that a CentOS 7 machine has before its first boot, and a kernel.
$(TUTORIAL)/disk/.stamp: $(TUTORIAL)/.stamp test/e2e/disk.sh $(call rebuild_if_gone,$(TUTORIAL)/disk)
	$(E2E_ROOT) test/e2e/disk.sh $(TUTORIAL)/root $(TUTORIAL)/layer $(TUTORIAL)/disk
	@touch $@

.PHONY: bench-boot
# BOOT=WithoutRouter runs only the second benchmark, which needs nothing of the tutorial's machines. ROUNDS=1 runs each way once.
ROUNDS ?= 3
bench-boot: e2e-build $(if $(BOOT),,e2e-tutorial-build) ## time clusters from power-on to Ready: next to a baked image, a plain script, and machines that wait for a router
	$(e2e_cases) -test.v=false -test.run '^$$' -test.bench '^BenchmarkBoot$(BOOT)' -test.benchtime 1x -test.count $(ROUNDS) -test.timeout 2h

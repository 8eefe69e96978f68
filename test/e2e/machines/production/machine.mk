# The machines of examples/production: Debian 13 and both versions of Kubernetes from apply/machine.mk, and Cilium.
#
# Below build/e2e/production are
#
#   postgres   Debian's PostgreSQL, for the image and for the client on the host
#   rclone     the S3 server for backups, and the operator's client
#   flux-crds  the CRDs for the chart that stands in for Flux
#   served     the archives of the images, and Cilium's chart

PRODUCTION := $(E2E)/production

$(eval $(call e2e_result,postgres,$(PRODUCTION)/postgres,test/e2e/machines/production/postgres.sh,,\
	$(E2E_ROOT) test/e2e/machines/production/postgres.sh $(PRODUCTION)/postgres))
$(eval $(call e2e_result,rclone,$(PRODUCTION)/rclone,/dev/null,,\
	micromamba create --quiet --yes --prefix $(abspath $(PRODUCTION))/rclone --override-channels --channel conda-forge rclone))
$(eval $(call e2e_result,flux-crds,$(PRODUCTION)/flux-crds,test/e2e/machines/production/flux-crds.sh,,\
	test/e2e/machines/production/flux-crds.sh $(PRODUCTION)/flux-crds))

machine-Production: machine-Apply $(APPLY)/.debian13 $(PRODUCTION)/.served $(call e2e_stamps,containerd2 runc flux-crds)

$(PRODUCTION)/.served: $(call e2e_stamps,cilium cilium-base postgres rclone) $(APPLY)/.mirror $(call rebuild_if_gone,$(PRODUCTION)/served)
	@mkdir -p $(PRODUCTION)/served
	$(PREBUILT)/bin/images -programs $(CILIUM)/bin -base $(CILIUM)/base -out $(PRODUCTION)/served -cilium $(CILIUM_VERSION)
	$(PREBUILT)/bin/images -base $(PRODUCTION)/postgres -out $(PRODUCTION)/served -postgres docker.io/library/postgres:15
	$(E2E)/bin/helm package "$(cilium_sources)/install/kubernetes/cilium" --destination $(PRODUCTION)/served
	@touch $@

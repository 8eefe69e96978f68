# The CI job of docs/git-and-ci.md, run with the real sops and age, and checked by actionlint.
#
# Needs micromamba, so it is not a part of make test.

CI_JOB := build/ci-job
CI_JOB_PACKAGES := go-sops=3.13.1 actionlint=1.7.12
ci_job_stamp := $(CI_JOB)/.stamp@$(call digest,/dev/null,$(CI_JOB_PACKAGES))

.PHONY: test-ci-job
test-long: test-ci-job
test-ci-job: build test-deps $(ci_job_stamp) ## run the CI job of the manual with the real sops (needs micromamba)
	go test -tags e2e -count 1 ./test/docs -run '^TestCIJob$$' -args -ci-tools $(CURDIR)/$(CI_JOB)/bin -ci-gen $(CURDIR)/bin/gen

$(ci_job_stamp):
	rm -rf $(CI_JOB)
	micromamba create --quiet --yes --prefix $(CURDIR)/$(CI_JOB) --override-channels --channel conda-forge $(CI_JOB_PACKAGES)
	@touch $@

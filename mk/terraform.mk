# The examples for Terraform and OpenTofu: test/terraform applies them with the real programs, against mocks on loopback.
#
# Needs the functions of tools.mk, and micromamba. So it is not a part of make test.

TERRAFORM := build/terraform
terraform_stamp := $(TERRAFORM)/.stamp@$(call digest,test/tools/terraform.sh)

.PHONY: test-terraform
test-terraform: build $(terraform_stamp) ## apply examples/terraform with OpenTofu and the real providers, against mocks (needs micromamba)
	go test -tags e2e -count 1 -timeout 30m ./test/terraform -args -tools $(CURDIR)/$(TERRAFORM) -gen $(CURDIR)/bin/gen

$(terraform_stamp): | test-deps go
	test/tools/terraform.sh $(TERRAFORM)
	@touch $@

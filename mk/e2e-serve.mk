# gen serve: from blank machines to a Ready cluster, and its page in a browser.
#
# Needs the targets and functions of e2e.mk and e2e-cloud.mk.

.PHONY: e2e-serve e2e-serve-build test-page
e2e-serve: CASES = ^TestServe$$
e2e-serve: e2e-serve-build ## take two blank machines to Ready with gen serve: one with Secure Boot, one with BIOS
	$(e2e_cases)

$(eval $(call e2e_result,debian-files,$(E2E)/debian/dists,test/e2e/debianfiles/main.go internal/installer/system.go,,\
	rm -rf $(E2E)/debian && CGO_ENABLED=0 go run ./test/e2e/debianfiles "$$$$(test/tools/debian-mirror.sh)" $(E2E)/debian))

e2e-all: e2e-serve-build
e2e-serve-build: e2e-cloud-build $(call e2e_stamps,debian-files)
	@test/tools/install-missing.sh dnsmasq-base ipxe-qemu ovmf qemu-system-x86

test-long: test-page
test-page: | go ## open the page of gen serve in Chromium (PICTURE=FILE: also write its picture)
	@test/tools/install-missing.sh chromium
	go test -tags e2e ./internal/serve -run '^TestPageInBrowser$$' -args -picture '$(abspath $(PICTURE))'

# gen up's network and QEMU's command lines, with guests that boot in seconds. Needs E2E_ROOT of e2e.mk.

TINY := build/tinyguest

.PHONY: test-guests test-guests-deps
test-guests: $(TINY)/amd64.img $(TINY)/arm64.img | go ## boot tiny guests for amd64 and arm64 in the network of gen up
	CGO_ENABLED=0 go test -c -tags e2e -o $(TINY)/vm.test ./internal/vm
	$(E2E_ROOT) test/e2e/machines/tinyguest/run.sh $(TINY)

test-guests-deps: test-deps
	@test/tools/install-missing.sh binutils dosfstools mtools syslinux xz-utils qemu-system-arm qemu-efi-aarch64

$(TINY)/%.img: test/e2e/machines/tinyguest/image.sh test/e2e/machines/tinyguest/init | test-guests-deps
	@mkdir -p $(TINY)
	$(E2E_ROOT) test/e2e/machines/tinyguest/image.sh $* $@

# The installer of gen serve, on machines under QEMU with a tiny image. Needs root, and 550 MB from Debian's mirror once.
# The logs of gen, the router and the machine's console stay in build/netboot/CASE.

.PHONY: test-netboot
test-netboot: test-deps build ## install a tiny image by network boot: BIOS, Secure Boot, HTTP boot, arm64, power cuts, refusals (CASES=TestBIOS: one)
	@test/tools/install-missing.sh ovmf qemu-system-arm qemu-efi-aarch64
	go test -tags e2e -count=1 -timeout 2h -v ./test/netboot -run '$(CASES)' -args -gen $(CURDIR)/bin/gen -folder $(CURDIR)/build/netboot \
		-mirror "$$(test/tools/debian-mirror.sh)"

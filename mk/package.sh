#!/usr/bin/env bash
# Makes the archives, packages and container image of a release from what make build has made. The same commit and the
# same Debian packages give the same bytes.
#
#   VERSION_LDFLAGS=... [SYSTEMS='linux darwin'] [ARCHITECTURES='amd64 arm64'] mk/package.sh build/package
set -euo pipefail

out=${1:?usage: package.sh FOLDER}
read -r _ version _ _ _ date < <(bin/gen version)
export VERSION=${version%,} SOURCE_DATE_EPOCH
SOURCE_DATE_EPOCH=$(date --date "$date" +%s)

rm -rf "$out"
mkdir -p "$out"
mk/share.sh "$out"
linux_binaries=()
for system in ${SYSTEMS:-linux darwin}; do
  for architecture in ${ARCHITECTURES:-amd64 arm64}; do
    name=muster-$VERSION-$system-$architecture
    mkdir -p "$out/$name/bin"
    GOFLAGS='' GOOS=$system GOARCH=$architecture GOAMD64=v1 GOARM64=v8.0 CGO_ENABLED=0 \
      go build -trimpath -buildvcs=false -ldflags "-s -w $VERSION_LDFLAGS" -o "$out/$name/bin/gen" ./cmd/gen
    cp -r "$out/share" "$out/$name/"
    find "$out/$name" -exec touch --date "@$SOURCE_DATE_EPOCH" {} +
    mk/archive.sh "$out" "$name"
    if [ "$system" = linux ]; then
      for packager in deb rpm; do
        FOLDER=$out/$name ARCHITECTURE=$architecture GOFLAGS=-buildvcs=false \
          go tool -modfile=test/tools/nfpm/go.mod nfpm package --config mk/nfpm.yaml --packager "$packager" --target "$out/"
      done
      mv "$out/$name/bin/gen" "$out/gen-$architecture"
      linux_binaries+=("$architecture=$out/gen-$architecture")
    fi
    rm -r "${out:?}/$name"
  done
done
if [ ${#linux_binaries[@]} -gt 0 ]; then
  mk/image.sh "$out/muster-$VERSION-image.tar" "${linux_binaries[@]}"
fi
rm -rf "$out/share" "$out"/gen-*

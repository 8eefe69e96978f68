# Publishes the archives with the binaries, the packages, the container image, the sources and the checksums of a tag.
name: release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: read
jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}
      - run: make package
      - run: make package-sources
      - run: make test-package
      - uses: mamba-org/setup-micromamba@v2
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none, post-cleanup: none}
      - run: make test-image IMAGE="$(echo build/package/muster-*-image.tar)"
      - uses: actions/upload-artifact@v4
        with:
          name: release
          if-no-files-found: error
          path: |
            build/package/muster*
            build/package/SHA256SUMS

  # Only this job may write, and it runs no code of the repository or its dependencies.
  publish:
    needs: [ci, package]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/download-artifact@v4
        with: {name: release}
      - run: sha256sum --check --strict SHA256SUMS
      # gh publishes the release once it has uploaded all files, so the binaries never lack their sources.
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes --prerelease="$PRERELEASE" muster* SHA256SUMS
      # The release comes first, because it has the sources of the image.
      - name: Push the image
        env:
          TOKEN: ${{ github.token }}
        run: |
          skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$TOKEN"
          skopeo copy --all "oci-archive:muster-$GITHUB_REF_NAME-image.tar" "docker://ghcr.io/${GITHUB_REPOSITORY,,}:$GITHUB_REF_NAME"

name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: write
  packages: write

jobs:
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: '1.27' # go.mod names the first patch release, which lacks the security fixes
          check-latest: true
      - name: Check that the tag is the version
        run: grep -Fx "var Version = \"${GITHUB_REF_NAME#v}\"" internal/version/version.go
      - name: Build the packages and images
        run: |
          python3 -m venv "$RUNNER_TEMP/zig"
          "$RUNNER_TEMP/zig/bin/pip" install ziglang==0.14.1
          make dist dist-mqi ZIG="$RUNNER_TEMP/zig/bin/python -m ziglang"
          cat dist/mqi/SHA256SUMS >>dist/SHA256SUMS
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: >-
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes 'See CHANGELOG.md.'
          dist/*.{deb,rpm,oci.tar,tar.gz} dist/mqi/*.{deb,rpm,tar.gz} dist/SHA256SUMS
      - name: Publish the image
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          buildah login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          packaging/push-image "ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"
          packaging/push-dev-image "ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"

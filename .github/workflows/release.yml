# A tag vX.Y.Z builds the packages and drafts a release with them. Started by hand, it only builds.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  build:
    runs-on: ubuntu-24.04
    # The oldest supported Debian: programs built on a newer one would need a newer glibc.
    container: rust:bookworm
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          # The dates in the package come from the history.
          fetch-depth: 0
          persist-credentials: false
      - name: Check that the tag is the version
        if: github.ref_type == 'tag'
        run: |
          version=$(sh -c '. assets/dev/common.sh; package_version' assets/dev/common.sh)
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "The tag is $GITHUB_REF_NAME, but Cargo.toml has version $version." >&2
            exit 1
          fi
      - name: Build the packages
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          rustup toolchain install
          make debs
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: target/debian/sfha_*.deb
          if-no-files-found: error

  # A job of its own: the build scripts of other people's crates never run next to the key.
  publish:
    if: github.event_name == 'push'
    needs: [build, test]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: packages
          path: release
      - name: Sign the apt repository
        env:
          APT_SIGNING_KEY: ${{ secrets.APT_SIGNING_KEY }}
        run: |
          if [ -z "$APT_SIGNING_KEY" ]; then
            echo "::warning::The secret APT_SIGNING_KEY is not set: this release has no apt repository."
            exit 0
          fi
          printf '%s\n' "$APT_SIGNING_KEY" | gpg --batch --import
          key=$(gpg --list-secret-keys --with-colons | awk -F: '$1 == "fpr" { print $10; exit }')
          assets/dev/apt-repository.sh "$key" apt release/*.deb
          tar -czf release/sfha-apt.tar.gz -C apt .
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
        working-directory: release
        run: |
          sha256sum sfha* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "sfha ${GITHUB_REF_NAME#v}" \
            --notes "Changes: $GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md" ./*

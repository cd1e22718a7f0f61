# Attaches the npm tarball, the archives and a bill of materials to a draft release of the tag. publish.yml builds the other artifacts.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: scripts/release.sh --check "${GITHUB_REF_NAME#v}"

  ci:
    needs: check
    uses: ./.github/workflows/ci.yml

  build:
    needs: check
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # The archives contain this runtime.
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          package-manager-cache: false
          check-latest: true
      - run: npm ci
      - run: npm run build:archive
      - name: Start a member from the archive
        working-directory: ${{ runner.temp }}
        run: |
          tar -xzf "$GITHUB_WORKSPACE"/release/*.tar.gz
          metastore=$(echo "$PWD"/metastore-*/bin/metastore)
          env -i "$metastore" --data-dir data &
          trap 'kill $!' EXIT
          env -i "$metastore" put key value --dial-timeout 30s --command-timeout 30s
      - name: Pack the npm tarball
        if: matrix.runner == 'ubuntu-24.04'
        run: |
          npm pack --pack-destination release
          cd release
          for file in *.tgz; do sha256sum "$file" >"$file.sha256"; done
      # With --omit dev, npm would leave out the web UI's bundled libraries, and runtime dependencies that a tool also uses.
      - name: Write the bill of materials
        if: matrix.runner == 'ubuntu-24.04'
        run: |
          file="metastore-${GITHUB_REF_NAME#v}.cdx.json"
          npm sbom --sbom-format cyclonedx --package-lock-only >"release/$file"
          cd release
          sha256sum "$file" >"$file.sha256"
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.runner }}
          path: release/
          if-no-files-found: error

  # The only job that can write to the repository. It runs no code of the project or its dependencies.
  attach:
    needs: [ci, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: release
          merge-multiple: true
      - run: sha256sum --check ./*.sha256
        working-directory: release
      - name: Create the draft, with the changelog's first section as its notes
        run: |
          tar -xzOf release/*.tgz package/CHANGELOG.md | awk '/^## / { sections++; next } sections == 1' >notes.md
          gh release create "$GITHUB_REF_NAME" release/* --draft --verify-tag --title "metastore ${GITHUB_REF_NAME#v}" --notes-file notes.md

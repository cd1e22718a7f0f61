# Stages the npm package, then pushes the image and the chart. A maintainer runs it on a tag, and afterwards takes the steps
# that cannot be undone: approving the package on npm and publishing the draft from release.yml. See docs/internals/releasing.md.
# Everything is built first, by jobs without write permissions. The jobs that publish run no code of the project or its dependencies.
# npm's trusted publisher refers to this file by its name. No secrets are needed, but provenance needs a public repository.
#
# The image is ghcr.io/OWNER/REPO:VERSION, for amd64 and arm64, and the chart is oci://ghcr.io/OWNER/REPO/charts/metastore.
# OWNER/REPO is in lower case, and there is no "latest" image. Nobody can install the staged package until a maintainer approves it.
# To inspect it, run "npm stage list metastore-server", "npm stage view STAGE_ID" or "npm stage download STAGE_ID".
#
# If a run fails, users may already see the image and the chart. Re-run only the failed jobs, because stage-npm rejects a version
# that is already staged. If that job failed:
# - For an authentication error, correct the trusted publisher.
# - If "npm stage list" shows the version, run "npm stage reject STAGE_ID" first.
# - If npm asks for --tag, start the workflow again with npm-tag.
#
# If the source needs a fix, abandon the version instead of approving it. Reject the staged package, delete the chart and the image
# (also tagged VERSION-ARCH and sha-COMMIT) in GitHub's package settings, and delete the draft release. Release the fix as the next version.
name: Publish

on:
  workflow_dispatch:
    inputs:
      npm-tag:
        description: The dist-tag for a version below npm's latest, such as previous
        type: string

permissions:
  contents: read

concurrency: publish-${{ github.ref }}

defaults:
  run:
    # Naming the shell turns on pipefail.
    shell: bash

jobs:
  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: read
      actions: read
    outputs:
      image: ${{ steps.names.outputs.image }}
      version: ${{ steps.names.outputs.version }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          package-manager-cache: false
      - run: scripts/release.sh --check "${GITHUB_REF_NAME#v}"
      - name: Require a tag whose Release workflow succeeded
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          [[ $GITHUB_REF == refs/tags/v* ]] || { echo "::error::Run this workflow on a release's tag, not on $GITHUB_REF"; exit 1; }
          runs=$(gh run list --workflow release.yml --commit "$GITHUB_SHA" --status success --json databaseId --jq length)
          ((runs > 0)) || { echo "::error::The Release workflow has not succeeded for $GITHUB_REF_NAME"; exit 1; }
      - name: Derive the names
        id: names
        run: |
          echo "image=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_OUTPUT"
          echo "version=${GITHUB_REF_NAME#v}" >>"$GITHUB_OUTPUT"
      - name: Package the chart
        env:
          IMAGE: ${{ steps.names.outputs.image }}
          VERSION: ${{ steps.names.outputs.version }}
        run: scripts/package-chart.sh "$IMAGE" "$VERSION" release/chart
      - run: npm ci
      # The provenance vouches for this commit, so it cannot cover the release's own tarball, which can be replaced.
      # npm requires repository.url to match the provenance, including its case.
      - name: Pack the npm tarball
        run: |
          npm pkg set repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
          mkdir -p release/npm
          npm pack --pack-destination release/npm
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: release/
          if-no-files-found: error

  build-image:
    strategy:
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    env:
      ARCH: ${{ matrix.arch }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Build the image
        run: >-
          docker build -f deploy/Dockerfile -t "metastore:$ARCH"
          --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
          --label "org.opencontainers.image.revision=$GITHUB_SHA"
          --label "org.opencontainers.image.version=${GITHUB_REF_NAME#v}" .
      - run: scripts/check-image.sh "metastore:$ARCH"
      - run: docker save --output "$ARCH.tar" "metastore:$ARCH"
      - uses: actions/upload-artifact@v7
        with:
          name: image-${{ matrix.arch }}
          path: ${{ matrix.arch }}.tar
          if-no-files-found: error

  # A staged version is not public, and can be rejected. npm accepts each version only once, so a second run stops here
  # and does not replace the image.
  stage-npm:
    needs: [package, build-image]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: packages
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          package-manager-cache: false
      # Early releases of Node 26 come with an npm that cannot stage.
      - run: npm install --global 'npm@^11.15.0'
      # Without "./", npm takes the path for a GitHub repository. Any --tag, even latest, turns off its check for a higher version.
      - name: Stage the package
        env:
          NPM_TAG: ${{ inputs.npm-tag }}
        run: npm stage publish ./npm/*.tgz --provenance --access public ${NPM_TAG:+--tag "$NPM_TAG"} | tee -a "$GITHUB_STEP_SUMMARY"

  # Re-running this job pushes the same files again.
  ghcr:
    needs: [package, stage-npm]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: read
      packages: write
      id-token: write
      attestations: write
    env:
      IMAGE: ${{ needs.package.outputs.image }}
      VERSION: ${{ needs.package.outputs.version }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - name: Log in
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
      - name: Push the image under its commit
        id: image
        run: |
          for arch in amd64 arm64; do
            docker load --input "$arch.tar"
            docker tag "metastore:$arch" "$IMAGE:$VERSION-$arch"
            docker push "$IMAGE:$VERSION-$arch"
          done
          docker buildx imagetools create --tag "$IMAGE:sha-$GITHUB_SHA" "$IMAGE:$VERSION"-{amd64,arm64}
          digest=$(docker buildx imagetools inspect "$IMAGE:sha-$GITHUB_SHA" --format '{{json .Manifest}}' | jq -er .digest)
          echo "digest=$digest" >>"$GITHUB_OUTPUT"
      - uses: actions/attest-build-provenance@v3
        with:
          subject-name: ${{ env.IMAGE }}
          subject-digest: ${{ steps.image.outputs.digest }}
          push-to-registry: true
      # The first step that users can see. With one index as its source, the command copies it and keeps its digest.
      - name: Tag the image with its version
        env:
          DIGEST: ${{ steps.image.outputs.digest }}
        run: docker buildx imagetools create --tag "$IMAGE:$VERSION" "$IMAGE@$DIGEST"
      - name: Push the chart
        id: chart
        run: |
          helm push chart/*.tgz "oci://$IMAGE/charts" 2>&1 | tee push.log
          sed -n 's/^Digest: /digest=/p' push.log >>"$GITHUB_OUTPUT"
      - uses: actions/attest-build-provenance@v3
        with:
          subject-name: ${{ env.IMAGE }}/charts/metastore
          subject-digest: ${{ steps.chart.outputs.digest }}
          push-to-registry: true

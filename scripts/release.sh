#!/usr/bin/env bash
# Tests, builds, records and tags the current commit as a release. It never pushes or publishes.
# Usage: scripts/release.sh [--check] VERSION
# --check only verifies that the commit is ready. docs/internals/releasing.md has the whole procedure.
set -euo pipefail
cd "$(dirname "$0")/.."

fail() {
  echo "release: $1" >&2
  exit "${2-1}"
}

# step COMMAND...
step() {
  echo "=== $*"
  "$@" || fail "\"$*\" failed, so $tag was not created${advice-}"
}

check_tree() {
  local changes
  changes=$(git status --porcelain --untracked-files=normal)
  [[ -z $changes ]] || fail "the work tree has uncommitted changes:"$'\n'"$changes"
  [[ $(git rev-parse HEAD) == "$commit" ]] || fail "HEAD moved from $commit during the release"
}

# expect_version FILE FOUND
expect_version() {
  [[ $2 == "$version" ]] || fail "$1 has version $2, not $version"
}

check_version() {
  expect_version package.json "$(node -p 'require("./package.json").version')"
  expect_version package-lock.json "$(node -p 'require("./package-lock.json").version')"
  expect_version src/base/version.ts "$(sed -n "s/.* metastoreVersion.* = '\(.*\)'.*/\1/p" src/base/version.ts)"
  if grep -qF "\"version\": \"$version\"" test/upgrade/releases.json; then
    fail "$version is already released: test/upgrade/releases.json lists it"
  fi
}

check_changelog() {
  local heading dated='^## ([^ ]+) \(([0-9]{4}-[0-9]{2}-[0-9]{2})\)$'
  heading=$(grep -m 1 '^## ' CHANGELOG.md || true)
  if ! [[ $heading =~ $dated && ${BASH_REMATCH[1]} == "$version" ]] || ! date -d "${BASH_REMATCH[2]}" &>/dev/null; then
    fail "the first section of CHANGELOG.md must be \"## $version ($(date +%F))\", with the release date, not \"$heading\""
  fi
  [[ -n $(awk '/^## / { sections++ } sections == 1 && /^[^#]/' CHANGELOG.md) ]] || fail "CHANGELOG.md lists no changes for $version"
}

# The release workflow runs --check on the tagged commit.
check_tag() {
  local tagged
  tagged=$(git rev-parse --quiet --verify "refs/tags/$tag^{commit}") || return 0
  [[ $only_check == true && $tagged == "$commit" ]] || fail "the tag $tag already exists"
}

build() {
  local tarball archive
  tarball=$(node -p 'require("./package.json").name')-$version.tgz
  archive=metastore-$version-$(node -p 'process.platform + "-" + process.arch').tar.gz
  mkdir -p release
  # Files from an earlier attempt must not pass for this build.
  rm -f release/{"$tarball","$archive"}{,.sha256}
  step npm pack --pack-destination release
  step npm run build:archive
  (cd release && sha256sum "$tarball" >"$tarball.sha256" && sha256sum --check "$archive.sha256") ||
    fail "release/$tarball or release/$archive is missing or damaged"
}

only_check=false
if [[ ${1-} == --check ]]; then only_check=true && shift; fi
[[ $# == 1 && $1 =~ ^[0-9]+\.[0-9]+\.[0-9]+$ ]] || fail 'usage: scripts/release.sh [--check] VERSION (such as 1.2.3)' 2
version=$1 tag=v$1
commit=$(git rev-parse HEAD)

check_tree
check_version
check_changelog
check_tag
if [[ $only_check == true ]]; then
  echo "${commit:0:7} is ready to be released as $version."
  exit
fi
# Without these, the last step would fail after all the tests.
git var GIT_COMMITTER_IDENT >/dev/null || fail "set git's user.name and user.email"
branch=$(git symbolic-ref --quiet --short HEAD) || fail 'HEAD is detached: check out the branch to release'

step .ci/run
step .ci/extended
build
check_tree

# The tag comes after everything that is likely to fail, so that a failed release can start again.
advice='; to start again, discard the recording with "git stash --include-untracked"'
step npm run record-release -- "$commit"
step npm test
step git tag --annotate --message "metastore $version" "$tag" "$commit"
git add test/upgrade
git commit --quiet --message "Record release $version" || fail "$tag was created, but test/upgrade is not committed: commit it"

echo "Tagged ${commit:0:7} as $tag. The files are in release/. Nothing was pushed or published."
echo "Next: git push --atomic REMOTE $branch $tag"

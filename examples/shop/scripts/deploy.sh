#!/bin/sh
# Imports settings.yaml in one revision, and waits until the change is stable. A change that
# fails its trial is undone. INSTANCES is how many there must be, in staging and production together.
# The import is checked against the stored schema.
# Pass --no-wait the first time, when no instance is running yet.
set -eu

case "$*" in
  '') set -- --wait shop/instances/ --expect "${INSTANCES:-1}" --undo-on-reject ;;
  --no-wait) set -- ;;
  *) echo 'usage: npm run deploy [-- --no-wait]' >&2; exit 2 ;;
esac

metastore import settings.yaml --prefix shop/settings/ --prune --reason "${REASON:-deploy}" "$@"

#!/bin/sh
# Imports settings.yaml in one revision, and waits until every instance runs with it.
# INSTANCES is how many there must be, in staging and production together.
# Pass --no-wait the first time, when no instance is running yet.
set -eu

case "$*" in
  '' | --no-wait) ;;
  *) echo 'usage: npm run deploy [-- --no-wait]' >&2; exit 2 ;;
esac

metastore import settings.yaml --prefix shop/settings/ --prune \
  --schema settings.schema.json --reason "${REASON:-deploy}"

if [ "$*" != --no-wait ]; then
  metastore instances shop/instances/ --wait --expect "${INSTANCES:-1}" --timeout 5m
fi

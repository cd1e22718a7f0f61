#!/bin/sh
# Imports settings.yaml in one revision, and waits until the change is stable. A change that
# fails its trial is undone. INSTANCES is how many there must be, in staging and production together.
# The import is checked against the stored schema.
# It fails if it would replace a value that was edited or undone since the last deploy. Copy that value
# to settings.yaml, or pass --replace-edits to import once without --keep-edits.
# Pass --no-wait the first time, when no instance is running yet.
set -eu

wait=yes
keep=yes
for option in "$@"; do
  case "$option" in
    --no-wait) wait= ;;
    --replace-edits) keep= ;;
    *) echo 'usage: npm run deploy [-- [--no-wait] [--replace-edits]]' >&2; exit 2 ;;
  esac
done

set --
if [ "$wait" ]; then set -- --wait shop/instances/ --expect "${INSTANCES:-1}" --undo-on-reject; fi
if [ "$keep" ]; then set -- "$@" --keep-edits; fi

metastore import settings.yaml --prefix shop/settings/ --prune --reason "${REASON:-deploy}" "$@"

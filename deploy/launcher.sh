#!/bin/sh
# The archive's bin/metastore. Runs the command on the bundled Node, and replaces itself so that the PID is the server's.

# `command -p` finds readlink whatever PATH is. Systems without the standard folders need PATH.
metastore_launcher=$(command -p readlink -f -- "$0" 2>/dev/null || readlink -f -- "$0") || exit 1
metastore_root=${metastore_launcher%/*/*}

if [ ! -f "$metastore_root/runtime/bin/node" ]; then
  printf 'metastore: %s is missing: unpack the whole archive, and link to bin/metastore instead of copying it\n' \
    "$metastore_root/runtime/bin/node" >&2
  exit 1
fi
exec "$metastore_root/runtime/bin/node" "$metastore_root/dist/main.js" "$@"

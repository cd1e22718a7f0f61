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

# An application image that copies /opt/metastore may lack libatomic, so the image keeps a copy in runtime/fallback.
metastore_uses_fallback=false
if [ -d "$metastore_root/runtime/fallback" ] && ! "$metastore_root/runtime/bin/node" --version >/dev/null 2>&1; then
  metastore_uses_fallback=true
  export LD_LIBRARY_PATH="${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}$metastore_root/runtime/fallback"
fi

# A member has only flags and their values. Any other word is a command, which can also follow a client's flags.
metastore_is_member() {
  [ "${1-}" != serve ] || return 0
  metastore_takes_value=false
  for metastore_word; do
    case $metastore_word in
      -- | -h | --help | --version | -wjson | -wfields | -wprotobuf | -wsimple | -wtable | --json | --hex) return 1 ;;
      -*=* | --debug | --insecure-*) metastore_takes_value=false ;;
      -*) metastore_takes_value=true ;;
      *)
        "$metastore_takes_value" || return 1
        metastore_takes_value=false
        ;;
    esac
  done
}

# glibc keeps the memory of a burst's buffers for good, while jemalloc returns it to the system.
# It keeps the addresses, though, which count against `ulimit -d` and `ulimit -v`.
if [ -z "${LD_PRELOAD+set}" ] && [ -d /proc/self ] && metastore_is_member "$@" &&
  [ "$(ulimit -d) $(ulimit -v)" = 'unlimited unlimited' ]; then
  metastore_library=libjemalloc.so.2
  metastore_settings=${MALLOC_CONF-narenas:1,background_thread:true}
  # The trial run complains if the library is missing, or does not suit this Node or the kernel's page size.
  if metastore_complaint=$(LD_PRELOAD=$metastore_library MALLOC_CONF=$metastore_settings "$metastore_root/runtime/bin/node" --version 2>&1 >/dev/null) &&
    [ -z "$metastore_complaint" ]; then
    export LD_PRELOAD="$metastore_library" MALLOC_CONF="$metastore_settings"
  fi
fi

set -- "$metastore_root/dist/main.js" "$@"
if "$metastore_uses_fallback"; then
  set -- --require "$metastore_root/deploy/restore-library-path.js" "$@"
fi

# By default, V8 compiles and collects on four threads, whose bursts take the cores from requests.
case ${NODE_OPTIONS-} in
  *v8[-_]pool[-_]size*) ;;
  *) set -- --v8-pool-size=1 "$@" ;;
esac

# In a container of up to 512 MiB, Node makes the young generation so small that requests in flight outlive it.
# From 500 MB, there is room for a larger one. The second flag keeps it from raising the heap size that limits are derived from.
metastore_memory=
{ read -r metastore_memory </sys/fs/cgroup/memory.max || read -r metastore_memory </sys/fs/cgroup/memory/memory.limit_in_bytes; } 2>/dev/null
case ${NODE_OPTIONS-} in
  *space[-_]size* | *heap[-_]size*) ;;
  *)
    # The kernel rounds the limit down to a page, and reports "max" if there is none.
    if [ "$metastore_memory" -ge 499000000 ] 2>/dev/null && [ "$metastore_memory" -le 536870912 ]; then
      set -- --max-semi-space-size=8 --max-old-space-size=259 "$@"
    fi
    ;;
esac
exec "$metastore_root/runtime/bin/node" "$@"

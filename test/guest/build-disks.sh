#!/usr/bin/env bash
# Usage: build-disks.sh FOLDER OLD_CHECKOUT
# Writes the disks `input` and `empty` to FOLDER. Unpacking is done here where possible, because it is slow in a guest.
set -euo pipefail
project=$(realpath "$(dirname "$0")/../..")
cd "$1"
umask 022
mkdir -p files/{bundle,old-bundle} node/usr/local/lib

# A bundle needs Node's license, which some installations omit. These bundles never leave the guests.
install -D "$(command -v node)" host/bin/node
echo "Stands in for Node's license." >host/LICENSE
PATH=$PWD/host/bin:$PATH

npm --prefix "$project" run build:archive -- "$PWD/files"
npm --prefix "$2" run build:archive -- "$PWD/old"
tar -xzf files/*.tar.gz -C files/bundle --strip-components=1
tar -xzf old/*.tar.gz -C files/old-bundle --strip-components=1
cp "$project/test/guest/agent.sh" files/

# What the Node image adds to Debian's. There is no registry, so `npm install` unpacks the bundle's dependencies.
cp -r files/bundle/runtime/. node/usr/local/
install -D "$(ldd files/bundle/runtime/bin/node | grep -o '/.*libatomic.so.1')" node/usr/lib/x86_64-linux-gnu/libatomic.so.1
for license in doc/gcc-12-base/copyright common-licenses/GPL-3; do install -D host/LICENSE "node/usr/share/$license"; done
cp -r "$(dirname "$(realpath "$(command -v npm)")")/.." node/usr/local/lib/npm
tar -cf node/dependencies.tar -C files/bundle --exclude={'*.ts','*.map',dist-es,dist-types} node_modules
install /dev/stdin node/usr/local/bin/npm <<'SCRIPT'
#!/bin/sh
if [ "$1" = install ]; then exec tar -xf /dependencies.tar; fi
exec node /usr/local/lib/npm/bin/npm-cli.js --offline --no-update-notifier "$@"
SCRIPT
tar -cf files/node-layer.tar -C node .

mkfs.ext4 -q -d files input 2G
mkfs.ext4 -q empty 4G
rm -r files host node old

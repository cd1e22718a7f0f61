#!/bin/sh
# Creates the users, each with only the permissions that it needs. Run it as an administrator.
set -eu

metastore user add shop-deploy --cert-only --write shop/settings/ --read shop/instances/

for environment in staging production; do
  metastore user add "shop-$environment" --cert-only \
    --read shop/settings/defaults/ \
    --read "shop/settings/$environment/" \
    --read "shop/secrets/$environment/" \
    --write "shop/locks/$environment/" \
    --write "shop/instances/$environment/" \
    --write "shop/state/$environment/"
done

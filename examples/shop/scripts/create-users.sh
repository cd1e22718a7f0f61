#!/bin/sh
# Creates the users, each with only the permissions that it needs. Run it as an administrator.
set -eu

# It writes .rollout/ only to retry or promote a halted change.
metastore user add shop-deploy --cert-only --write shop/settings/ --read shop/instances/ \
  --write shop/instances/staging/.rollout/ --write shop/instances/production/.rollout/

for environment in staging production; do
  metastore user add "shop-$environment" --cert-only \
    --read shop/settings/defaults/ \
    --read "shop/settings/$environment/" \
    --read "shop/secrets/$environment/" \
    --write "shop/locks/$environment/" \
    --write "shop/instances/$environment/" \
    --write "shop/state/$environment/"
done

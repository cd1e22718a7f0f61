apiVersion: v2
name: metastore
description: An etcd-compatible key-value cluster with mutual TLS, authentication and continuous backup
type: application
# The chart's own version. The value `image` selects metastore's.
version: 0.4.0

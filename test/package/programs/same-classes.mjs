import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { loadSync } from '@grpc/proto-loader'
import * as library from 'metastore-server'
import * as client from 'metastore-server/client'

const require = createRequire(import.meta.url)
assert.deepEqual({ ...library }, { ...require('metastore-server') })
assert.deepEqual({ ...client }, { ...require('metastore-server/client') })
assert.equal(client.MetastoreError, library.MetastoreError)
assert.match(require.resolve('metastore-server/proto/etcdserverpb/kv.proto'), /kv\.proto$/)
const includeDirs = [join(dirname(require.resolve('metastore-server/package.json')), 'proto')]
const protos = ['etcdserverpb/kv.proto', 'etcdserverpb/maintenance.proto']
assert.ok(loadSync(protos, { includeDirs })['etcdserverpb.Maintenance'].Status)
assert.throws(() => require('metastore-server/dist/index.js'), {
  code: 'ERR_PACKAGE_PATH_NOT_EXPORTED',
})
console.log('ok')

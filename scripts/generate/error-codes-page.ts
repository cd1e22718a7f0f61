import { errorCatalogue } from '../../src/base/error-catalogue.js'

export const errorCodesPagePath = 'docs/error-codes.md'

const introduction = `# Error codes

<!-- Generated from src/base/error-catalogue.ts by \`npm run generate\`. Do not edit. -->

Look up the \`code\` of a \`MetastoreError\`, or the gRPC status and message that other clients see.

\`\`\`js
import { Metastore } from 'metastore-server'

const server = await Metastore.create()
await server.store.compact({ revision: 99 }).catch((error) => console.log(error.code)) // future-revision
await server.close()
\`\`\`

Match on the code: a message may carry more detail than the default shown here. Messages that start with \`etcdserver:\` are the same as
etcd's. See also [Troubleshoot](troubleshoot.md) and [Retrying writes](retries.md).

| Code | gRPC status | Meaning (default message) |
| --- | --- | --- |
`

/** Returns the Markdown of the error code reference, sorted by code. */
export function errorCodesPage(): string {
  const rows = Object.entries(errorCatalogue).map(([code, { status, message }]) => {
    const statusName = status.replace(/(?<=[a-z])(?=[A-Z])/g, '_').toUpperCase()
    return `| \`${code}\` | ${statusName} | \`${message}\` |\n`
  })
  return introduction + rows.sort().join('')
}

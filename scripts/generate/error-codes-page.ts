import { errorMapping, statusNumbers } from '../../src/api/grpc/error-mapping.js'
import { type ErrorCode, errorCatalogue } from '../../src/base/errors/error-catalogue.js'
import { MetastoreError } from '../../src/base/errors/errors.js'
import { silentLogger } from '../../src/base/logging/logger.js'
import { errorMeanings } from './error-meanings.js'

export const errorCodesPagePath = 'docs/reference/error-codes.md'

const introduction = `# Error codes

<!-- Generated from src/base/errors/error-catalogue.ts, src/api/grpc/error-mapping.ts and scripts/generate/error-meanings.ts by \`npm run generate\`. Do not edit. -->

Look up the \`code\` of a \`MetastoreError\`, or the gRPC status and message that other clients see.

\`\`\`js
import { Metastore } from 'metastore-server'

const server = await Metastore.create()
await server.store.compact({ revision: 99 }).catch((error) => console.log(error.code)) // future-revision
await server.close()
\`\`\`

Match on the code: a message may carry more detail than the default shown here. Messages that start with \`etcdserver:\` are the same as
etcd's. The meaning is omitted where the message is self-explanatory. See also [Troubleshoot](../operations/troubleshoot.md) and [Retrying writes](retries.md).
Over gRPC, an error with any other message than its default has its code in the \`metastore-error-code\` trailer.
The \`metastore-error-fields\` trailer is for metastore's own clients.
A write that is canceled or times out in the server is reported as \`request-timed-out\` or \`server-stopped\`, never with the status
CANCELED or DEADLINE_EXCEEDED, because etcd's Go client would send it again.

| Code | gRPC status | Default message | Meaning |
| --- | --- | --- | --- |
`

const toStatus = errorMapping(silentLogger)
const statusNames = new Map(Object.entries(statusNumbers).map(([name, number]) => [number, name]))

/** The status that the server sends, which is not always the one in the catalogue. */
function sentStatus(code: ErrorCode): string {
  const name = statusNames.get(toStatus(new MetastoreError(code)).code)
  if (name === undefined) throw new Error(`${code} has an unknown gRPC status`)
  return name.replace(/(?<=[a-z])(?=[A-Z])/g, '_').toUpperCase()
}

/** Returns the Markdown of the error code reference, sorted by code. */
export function errorCodesPage(): string {
  const rows = Object.entries(errorCatalogue).map(([code, { message }]) => {
    const statusName = sentStatus(code as ErrorCode)
    const meaning = errorMeanings[code as ErrorCode] ?? ''
    return `| \`${code}\` | ${statusName} | \`${message}\` | ${meaning} |\n`
  })
  return introduction + rows.sort().join('')
}

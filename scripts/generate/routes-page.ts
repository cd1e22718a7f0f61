import { fileURLToPath } from 'node:url'
import type protobuf from 'protobufjs'
import { methodRows } from '../../src/wire/methods.js'
import { fullName } from './names.js'
import { loadProtoFiles } from './proto-files.js'
import { callersOf } from './route-callers.js'

export const routesPagePath = 'docs/reference/http-routes.md'

const introduction = `# HTTP routes

<!-- Generated from src/wire/methods.ts, proto/ and scripts/generate/route-callers.ts by \`npm run generate\`. Do not edit. -->

Look up the route of an RPC, and POST its request fields as JSON. [HTTP API](http-api.md) explains encoding, streams and tokens.

\`\`\`sh
curl localhost:2379/v3/metastore/raft/status -d '{}'
\`\`\`

"Who may call it" applies while [authentication](../operations/tls-and-auth.md) is on:

- *Root* is any user with the root role, and may call every route.
- *Readers* and *writers* have that permission on the whole requested range. A write with \`prev_kv\` also needs read permission, and one with a
  \`lease\` needs write permission on the keys attached to it.
- The keys of a lock or election are those under \`NAME/\`. A topic's permissions are those of the key \`__metastore/topics/NAME\`.
`

const tableHead = `| Route | RPC | What it does | Request fields | Who may call it |
| --- | --- | --- | --- | --- |
`

/** Returns the Markdown of the route reference, with a section for each service that has routes. */
export function routesPage(): string {
  const files = loadProtoFiles(fileURLToPath(new URL('../../proto', import.meta.url)))
  const sections = files
    .flatMap(({ services }) => services)
    .map((service) => {
      const rows = service.methodsArray.map((method) => rowOf(service, method)).join('')
      return (
        rows &&
        `\n## ${service.name}\n\ngRPC service: \`${fullName(service)}\`\n\n${tableHead}${rows}`
      )
    })
  return introduction + sections.join('')
}

function rowOf(service: protobuf.Service, method: protobuf.Method): string {
  const row = methodRows.get(`/${fullName(service)}/${method.name}`)
  if (row === undefined || row.routes.length === 0) return ''
  if (!method.comment) throw new Error(`describe ${method.fullName} in a comment above its rpc`)
  const cells = [
    row.routes.map((route) => `\`/v3/${route}\``).join(', '),
    method.name,
    method.comment.replaceAll('\n', ' '),
    method.resolvedRequestType?.fieldsArray.map(({ name }) => `\`${name}\``).join(', '),
    callersOf(service.name, method.name, row),
  ]
  return `| ${cells.join(' | ')} |\n`
}

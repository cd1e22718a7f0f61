import { type MetricFamily, metricFamilies } from './monitoring/metric-families.js'

export const metricsPagePath = 'docs/reference/metrics.md'

const introduction = `# Metrics

<!-- Generated from src/api/http/status/metrics.ts by \`npm run generate\`. Do not edit. -->

Look up what a member exports on \`/metrics\`. [Monitor](../operations/monitor.md) explains how to scrape it.

\`\`\`sh
curl localhost:2379/metrics
\`\`\`

Metrics need no login, so they name no key, topic or user. A histogram's buckets also have the label \`le\`.
`

const sections = [
  {
    title: "metastore's own metrics",
    pattern: /^metastore_/,
    notes: `A metric for backups, certificates or a [prefix quota](../operations/rules.md#quotas) has no series unless that feature is in use.

- The labels of \`metastore_problem\` are the ID and the severity of a [problem](problems.md).
- \`metastore_backup_encrypted\` has no series during the problem \`backup-key\`.
- \`prefix\` is in hex, such as \`0xff2f\`, if it is not UTF-8.
- With authentication, \`prefix\` is empty. The gauges then describe the fullest quota, and the rate limit with the most waiting writes. \`metastore quota list\` has the names.
- After a start or a compaction, \`metastore_prefix_quota_used_bytes\` is absent or outdated until the member has counted the usage.`,
  },
  {
    title: "etcd's metrics",
    pattern: /^(etcd|grpc)_/,
    notes: `These have etcd's names, types and labels. \`grpc_server_handling_seconds\` needs \`--metrics extensive\`. Unlike in etcd:

- Metrics for bbolt and Go are absent, as are some that etcd's dashboard and alerts do not use.
- A write with \`prev_kv\` counts as one operation.
- \`grpc_server_handled_total\` lists an error status only after a request has returned it.`,
  },
  {
    title: 'Process metrics',
    pattern: /^(process|nodejs)_/,
    notes:
      'These come from the `prom-client` library, and all members in one process share them. Some exist only on Linux.',
  },
]

function rowOf({ name, type, labels = [], help }: MetricFamily): string {
  return `| \`${name}\` | ${type} | ${labels.map((label) => `\`${label}\``).join(', ')} | ${help} |\n`
}

/** Returns the Markdown of the metrics reference. Rows keep the source's order, which some help texts rely on. */
export async function metricsPage(): Promise<string> {
  const families = await metricFamilies()
  const unplaced = families.find(({ name }) => !sections.some(({ pattern }) => pattern.test(name)))
  if (unplaced !== undefined) throw new Error(`no section matches the metric ${unplaced.name}`)
  const tables = sections.map(({ title, pattern, notes }) => {
    const rows = families.filter(({ name }) => pattern.test(name)).map(rowOf)
    return `\n## ${title}\n\n${notes}\n\n| Metric | Type | Labels | Help |\n| --- | --- | --- | --- |\n${rows.join('')}`
  })
  return introduction + tables.join('')
}

import { bucketUrl } from '../world/bucket.js'

/** The chart's flags, except for paths. `kubernetes/chart-values.test.ts` compares them with Helm's. */
export function chartFlags(name: string, host: string, initialCluster: string): string[] {
  return [
    `--name=${name}`,
    '--listen-client-urls=https://0.0.0.0:2379',
    '--listen-peer-urls=https://0.0.0.0:2380',
    '--listen-metrics-urls=http://0.0.0.0:2381',
    `--advertise-client-urls=https://${host}:2379`,
    `--initial-advertise-peer-urls=https://${host}:2380`,
    `--initial-cluster=${initialCluster}`,
    '--initial-auth=true',
    '--auto-compaction-retention=168h',
    '--auto-replace=true',
    '--auto-replace-after=5s',
    `--backup-directory=${bucketUrl}`,
    '--backup-continuous=true',
    '--restore-if-empty=true',
  ]
}

/** The chart's flags for a simulated member, which has no TLS, and so no `--initial-auth` either. */
export function simulatedChartFlags(name: string, names: readonly string[]): string[] {
  const list = names.map((each) => `${each}=https://${each}:2380`).join()
  return chartFlags(name, name, list)
    .filter((flag) => flag !== '--initial-auth=true')
    .map((flag) => flag.replaceAll('https://', 'http://'))
}

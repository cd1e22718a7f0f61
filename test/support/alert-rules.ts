import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { parse } from 'yaml'

export interface AlertRule {
  readonly alert: string
  readonly expr: string
  readonly labels: { readonly severity: string; readonly problem?: string }
  readonly annotations: { readonly summary: string; readonly description: string }
}

export const alertsFilePath = fileURLToPath(new URL('../../deploy/alerts.yml', import.meta.url))

const { groups }: { groups: { rules: AlertRule[] }[] } = parse(readFileSync(alertsFilePath, 'utf8'))

/** The rules that the package ships. */
export const alertRules: readonly AlertRule[] = groups.flatMap(({ rules }) => rules)

import { expect, test } from 'vitest'
import { alertsFile, alertsPath } from '../../scripts/generate/monitoring/alerts.js'
import { dashboardFile, dashboardPath } from '../../scripts/generate/monitoring/dashboard.js'
import { problemKinds } from '../../src/domain/problems/kinds.js'
import { alertRules } from '../support/alert-rules.js'
import { read } from './pages.js'

test('the alerts and the dashboard are up to date (run `npm run generate`)', () => {
  expect(read(alertsPath)).toBe(alertsFile())
  expect(read(dashboardPath)).toBe(dashboardFile())
})

test('every problem has an alert with its severity and remedy', () => {
  const alerts = alertRules
    .filter(({ labels, expr }) => expr.includes(`problem="${labels.problem}"`))
    .map(({ labels, annotations }) => [labels.problem, labels.severity, annotations.description])
  const kinds = Object.entries(problemKinds).map(([id, kind]) => [id, kind.severity, kind.remedy])
  expect(alerts).toEqual(kinds)
})

test('the manual lists every problem and every other alert', () => {
  const page = read('docs/operations/monitor.md')
  const [, section = ''] = page.split(/^## Problems$/m)
  const listed = (section.match(/^\| [*`][^|]+/gm) ?? []).flatMap((cell) => cell.match(/[\w-]+/g))
  expect(listed.sort()).toEqual(Object.keys(problemKinds).sort())
  const others = alertRules.filter(({ labels }) => labels.problem === undefined)
  expect(others.filter(({ alert }) => !page.includes(`\`${alert}\``))).toEqual([])
})

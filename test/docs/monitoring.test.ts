import { expect, test } from 'vitest'
import { alertsFile, alertsPath } from '../../scripts/generate/monitoring/alerts.js'
import { dashboardFile, dashboardPath } from '../../scripts/generate/monitoring/dashboard.js'
import { problemsPage, problemsPagePath } from '../../scripts/generate/problems-page.js'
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

test('the problems page is up to date (run `npm run generate`)', () => {
  expect(read(problemsPagePath)).toBe(problemsPage())
})

test('the problems page names every alert, without its templates', () => {
  const page = problemsPage()
  expect(alertRules.filter(({ alert }) => !page.includes(`\`${alert}\``))).toEqual([])
  expect(page).not.toContain('{{')
})

import { type ProblemId, problemKinds } from '../../src/domain/problems/kinds.js'
import { alertName, otherRules } from './monitoring/alerts.js'
import { problemConditions } from './problem-conditions.js'

export const problemsPagePath = 'docs/reference/problems.md'

const introduction = `# Problems

<!-- Generated from src/domain/problems/kinds.ts, scripts/generate/problem-conditions.ts and scripts/generate/monitoring/alerts.ts by \`npm run generate\`. Do not edit. -->

Look up a problem that the web UI, an [alert](../operations/monitor.md#alerts) or this command reports:

\`\`\`sh
metastore status --check
\`\`\`

A *critical* problem means that requests fail or data is at risk now, and a *warning* that this may happen later.
Prefer the remedy that the command prints, because it can have further steps for your cluster.

| Problem | Severity | Meaning | Alert |
| --- | --- | --- | --- |
`

const otherAlerts = `
## Other alerts

| Alert | Severity | Meaning | Remedy |
| --- | --- | --- | --- |
`

function problemRow(id: ProblemId): string {
  const { severity, title } = problemKinds[id]
  return `| [\`${id}\`](#${id}) | ${severity} | ${title} | \`${alertName(id)}\` |\n`
}

/** Markdown would join a remedy's lines, or take the text after a numbered step for part of it. */
function paragraphsOf(remedy: string): string {
  return remedy.replaceAll('\n', '\n\n').replace(/^(\d\. .*)\n\n(?=\d\. )/gm, '$1\n')
}

function problemSection(id: ProblemId): string {
  const { title, remedy } = problemKinds[id]
  const meaning = `**${title}.** ${problemConditions[id] ?? ''}`.trimEnd()
  return `\n### ${id}\n\n${meaning}\n\n${paragraphsOf(remedy)}\n`
}

function alertRow({ alert, labels, annotations }: (typeof otherRules)[number]): string {
  // Prometheus fills in a summary's templates with a list of members or a duration.
  const meaning = annotations.summary.replace(/\{\{ range .*/, '').replace(/\{\{.*?\}\} /, '')
  return `| \`${alert}\` | ${labels.severity} | ${meaning} | ${annotations.description} |\n`
}

/** Returns the Markdown of the problem reference. */
export function problemsPage(): string {
  const ids = Object.keys(problemKinds) as ProblemId[]
  return [
    introduction,
    ...ids.map(problemRow),
    otherAlerts,
    ...otherRules.map(alertRow),
    '\n## Conditions and remedies\n',
    ...ids.map(problemSection),
  ].join('')
}

import { componentRows } from './components.js'

process.stdout.write('| row | ms | budget |\n| --- | ---: | ---: |\n')
for (const { name, budgetMs, measure } of componentRows) {
  const elapsedMs = await measure()
  process.stdout.write(`| ${name} | ${Math.round(elapsedMs)} | ${budgetMs} |\n`)
  if (elapsedMs > budgetMs) process.exitCode = 1
}

import { componentRows } from './components.js'
import { infoSizeRows } from './info-size.js'

process.stdout.write('| row | ms | budget |\n| --- | ---: | ---: |\n')
for (const { name, budgetMs, measure } of componentRows) {
  const elapsedMs = await measure()
  process.stdout.write(`| ${name} | ${Math.round(elapsedMs)} | ${budgetMs} |\n`)
  if (elapsedMs > budgetMs) process.exitCode = 1
}

process.stdout.write('\n| row | bytes per revision | budget |\n| --- | ---: | ---: |\n')
for (const { name, budgetBytes, measure } of infoSizeRows) {
  const bytes = await measure(20_000)
  process.stdout.write(`| ${name} | ${bytes.toFixed(1)} | ${budgetBytes ?? '-'} |\n`)
  if (budgetBytes !== undefined && bytes > budgetBytes) process.exitCode = 1
}

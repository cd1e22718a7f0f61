// `npm test`: runs the linter and the type checks beside the fast tests. Arguments are passed to Vitest.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'

const lint = spawn('npm run --silent lint 2>&1', {
  shell: true,
  stdio: ['ignore', 'pipe', 'inherit'],
})
const vitest = ['node_modules/vitest/vitest.mjs', 'run', '--project', 'fast']
const tests = spawn(
  process.execPath,
  ['--env-file=test/runner/quick.env', ...vitest, ...process.argv.slice(2)],
  { stdio: 'inherit' },
)

const [lintOutput, [lintStatus], [testStatus]] = await Promise.all([
  text(lint.stdout),
  once(lint, 'exit'),
  once(tests, 'exit'),
])
// Printed last, so that the test report does not bury a lint error.
process.stdout.write(lintOutput)
if (lintStatus !== 0) console.error('Lint or type check failed.')
process.exitCode = lintStatus === 0 && testStatus === 0 ? 0 : 1

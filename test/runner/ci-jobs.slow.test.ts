import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { projectRoot } from '../tidy/source-tree.js'

/** Runs a script that has the given lines for its limits and jobs, and installs nothing. */
function run(lines: string, ...words: string[]) {
  const script = `
    set -euo pipefail
    source .ci/jobs.sh
    set_up() { :; }
    METASTORE_TEST_SEED=1 max_silent_seconds=600 max_job_seconds=600
    ${lines}
    run_jobs "$@"`
  const options = { cwd: projectRoot, encoding: 'utf8', timeout: 60_000 } as const
  const { status, stdout } = spawnSync('bash', ['-c', script, 'run', ...words], options)
  const summary = stdout.slice(stdout.indexOf('=== Summary'))
  const rows = [...summary.matchAll(/^(\w+) +(ok|FAILED|HUNG|not run)/gm)].slice(1, -1)
  return { status, stdout, results: rows.map(([, name, result]) => `${name} ${result}`) }
}

function isRunning(pid: string): boolean {
  const path = `/proc/${pid}/status`
  return existsSync(path) && !/^State:\sZ/m.test(readFileSync(path, 'utf8'))
}

test('a failed gate stops the run, but not a job that is named alone', () => {
  const jobs = 'gate_job a false; gate_job b true; background_job c true; job d true'
  expect(run(jobs)).toMatchObject({
    status: 1,
    results: ['a FAILED', 'b ok', 'c not run', 'd not run'],
  })
  expect(run(jobs, 'd')).toMatchObject({ status: 0, results: ['d ok'] })
})

test('a silent job is stopped with its detached and stubborn processes, and the next one runs', () => {
  const { status, stdout, results } = run(`
    max_silent_seconds=3
    gate_job a true
    job b '(setsid sleep 600 & echo pid $!); trap "" TERM; env -i setsid sleep 600 & echo pid $!; wait'
    job c true`)
  expect({ status, results }).toEqual({ status: 1, results: ['a ok', 'b HUNG', 'c ok'] })
  const pids = new Set(stdout.match(/(?<=^pid )\d+/gm))
  expect([...pids].map(isRunning)).toEqual([false, false])
})

test('a job that keeps printing is stopped too, and a background job may wait for it', () => {
  const { stdout, results } = run(`
    max_job_seconds=3
    background_job a 'until [[ -e \${METASTORE_CI_JOB%a}b ]]; do sleep 0.2; done'
    job b 'while sleep 0.2; do echo; done'`)
  expect(results).toEqual(['a ok', 'b HUNG'])
  expect(stdout).toContain('Stopping b, which has run for 3 s')
})

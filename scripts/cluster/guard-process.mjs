// Reads "started PID" and "ended PID" lines. Standard input closes when the cluster script exits,
// even by SIGKILL; this process then kills the remaining members and deletes the data folder.
// It is plain JavaScript so that it starts without a loader.
import { rmSync } from 'node:fs'
import { createInterface } from 'node:readline'

for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM']) process.on(signal, () => {})

const [folder] = process.argv.slice(2)
/** @type {Set<number>} */
const running = new Set()
for await (const line of createInterface({ input: process.stdin })) {
  const [event, pid] = line.split(' ')
  if (event === 'started') running.add(Number(pid))
  else running.delete(Number(pid))
}
for (const pid of running) {
  try {
    process.kill(pid, 'SIGKILL')
  } catch {
    // It has already exited.
  }
}
// A member that was just killed may still be writing, so the removal can fail at first.
for (let attemptsLeft = 5; folder !== undefined && attemptsLeft > 0; attemptsLeft--) {
  try {
    rmSync(folder, { recursive: true, force: true })
    break
  } catch {
    await new Promise((resolve) => setTimeout(resolve, 1000))
  }
}

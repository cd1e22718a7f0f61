// Preloaded by npm scripts that run until stopped. npm forwards SIGTERM only to the shell that runs the script, and some
// shells (Debian's dash) then exit and leave their child running. `exec` would avoid that, but cmd.exe does not have it.
const parent = process.ppid
const poll = setInterval(() => {
  if (process.ppid === parent) return
  clearInterval(poll)
  process.kill(process.pid, 'SIGTERM')
}, 100).unref()

// Ctrl-C reaches this process as well as the shell. A second signal would abort the graceful shutdown.
process.once('SIGINT', () => clearInterval(poll))

// npm's `prepare` script: builds the package after `npm ci`, before `npm pack`, and for an install from a git URL.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'

const { npm_config_global, npm_config_install_links, npm_execpath } = process.env

// For a global install from a git URL, npm passes --global on to the install that should fetch the build tools, so they
// are missing. Without --install-links it also links the command to a temporary clone that it then deletes.
if (npm_config_global === 'true' && !existsSync('node_modules/tsx')) {
  if (npm_config_install_links !== 'true') {
    console.error('A global install from source needs: npm install --global --install-links <url>')
    process.exit(1)
  }
  const args = [npm_execpath, 'ci', '--global=false', '--include=dev', '--ignore-scripts']
  const { status } = spawnSync(process.execPath, [...args, '--prefix', '.'], { stdio: 'inherit' })
  if (status !== 0) process.exit(status ?? 1)
}
await import('./build-if-changed.js')

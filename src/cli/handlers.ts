import type { CommandName, Subcommand } from './parsing/subcommands.js'
import type { CommandProcess } from './serve/serve.js'

/**
 * Runs a command, and resolves with its exit code or with nothing for 0. An error is printed and
 * gives exit code 1, or 2 if it is `configuration-invalid`.
 */
type Handler<Name extends CommandName> = (
  command: Subcommand<Name>,
  process: CommandProcess,
) => Promise<number> | Promise<void>

const keys = () => import('./commands/keys/key-commands.js')
const copy = async () => (await import('./commands/transfer/copy-command.js')).runCopy
const cert = () => import('./commands/setup/cert-command.js')
const member = () => import('./commands/admin/member-command.js')
const user = () => import('./commands/admin/user-command.js')
const schema = () => import('./commands/rules/schema-command.js')
const quota = () => import('./commands/rules/quota-command.js')
const topic = async () => (await import('./commands/topics/topic-command.js')).runTopic

const loaders: { readonly [Name in CommandName]: () => Promise<Handler<Name>> } = {
  get: async () => (await keys()).runGet,
  put: async () => (await keys()).runPut,
  del: async () => (await keys()).runDelete,
  ls: async () => (await keys()).runList,
  watch: async () => (await keys()).runWatch,
  cp: copy,
  mv: copy,
  history: async () => (await import('./commands/history/history-command.js')).runHistory,
  diff: async () => (await import('./commands/history/diff-command.js')).runDiff,
  rollback: async () => (await import('./commands/history/rollback-command.js')).runRollback,
  undo: async () => (await import('./commands/history/undo-command.js')).runUndo,
  export: async () => (await import('./commands/transfer/export-command.js')).runExport,
  import: async () => (await import('./commands/transfer/import-command.js')).runImport,
  run: async () => (await import('./commands/run/run-command.js')).runProgram,
  instances: async () => (await import('./commands/instances/instances-command.js')).runInstances,
  init: async () => (await import('./commands/setup/init-command.js')).runInit,
  'cert member': async () => (await cert()).issueMember,
  'cert forget': async () => (await import('./commands/setup/forget-command.js')).forgetMember,
  'cert client': async () => (await cert()).issueClient,
  'cert browser': async () => (await cert()).issueBrowser,
  'cert renew': async () => (await import('./commands/setup/renew-command.js')).renewCertificates,
  'cert rotate': async () =>
    (await import('./commands/setup/rotate-command.js')).rotateCertificates,
  status: async () => (await import('./commands/cluster/status-command.js')).runStatus,
  top: async () => (await import('./commands/cluster/top-command.js')).runTop,
  healthcheck: async () => (await import('./commands/cluster/health-check.js')).runHealthCheck,
  'member list': async () => (await member()).listMembers,
  'member add': async () => (await member()).addMember,
  'member promote': async () => (await member()).promoteMember,
  'member remove': async () => (await member()).removeMember,
  'user list': async () => (await user()).listUsers,
  'user add': async () => (await user()).addUser,
  'user remove': async () => (await user()).removeUser,
  'user passwd': async () => (await user()).changePassword,
  'auth enable': async () => (await import('./commands/admin/auth-command.js')).enableAuth,
  compact: async () => (await import('./commands/admin/compact-command.js')).runCompact,
  'schema set': async () => (await schema()).setSchema,
  'schema copy': async () => (await schema()).copySchema,
  'schema get': async () => (await schema()).printSchema,
  'schema list': async () => (await schema()).listSchemas,
  'schema remove': async () => (await schema()).removeSchema,
  'quota set': async () => (await quota()).setQuota,
  'quota list': async () => (await quota()).listQuotas,
  'quota remove': async () => (await quota()).removeQuota,
  'snapshot save': async () => (await import('./commands/backup/snapshot-save.js')).saveSnapshot,
  'snapshot status': async () =>
    (await import('./commands/backup/snapshot-command.js')).printStatus,
  'snapshot restore': async () =>
    (await import('./commands/backup/snapshot-restore.js')).restoreSnapshot,
  'snapshot delete': async () => (await import('./commands/backup/snapshot-delete.js')).runDelete,
  'snapshot list': async () => (await import('./commands/backup/snapshot-list.js')).listArchive,
  recover: async () => (await import('./commands/backup/recover-command.js')).runRecover,
  accept: async () => (await import('./commands/backup/accept-command.js')).runAccept,
  mirror: async () => (await import('./commands/backup/mirror-command.js')).runMirror,
  'topic create': topic,
  'topic list': topic,
  'topic describe': topic,
  'topic delete': topic,
  'topic alter': topic,
  'topic append': topic,
  'topic read': topic,
  'topic reassign': topic,
  'topic reassignments': topic,
  'topic elect': topic,
  'topic consumers': topic,
  'topic quorum': topic,
  'topic accept-loss': topic,
}

/** Imports only the selected command's code. */
export function loadHandler<Name extends CommandName>(name: Name): Promise<Handler<Name>> {
  return loaders[name]()
}

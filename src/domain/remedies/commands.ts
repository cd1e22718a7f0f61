// Remedies that the other commands print.

import { destructive, safe } from './remedy.js'

export const commandRemedies = {
  'start-replacement': destructive<'command' | 'name' | 'host'>({
    commands: ({ command, name }) => [command, `--replace ${name}`],
    text: ([start, replace], { name, host }) =>
      [
        `To replace ${name}, copy the folder to ${host} and start it there:`,
        `  ${start} ${replace}`,
      ].join('\n'),
  }),
  'await-first-rotation-step': safe({
    commands: () => ['metastore cert rotate start'],
    text: ([rotate]) => `The certificate works once the members have the files of "${rotate}".`,
  }),
  'forget-removed-member': destructive<'name'>({
    commands: ({ name }) => [`metastore cert forget ${name}`],
    text: ([forget]) => `If you have removed the member, run "${forget}"`,
  }),
  'move-rival-folder': destructive({
    text: () => 'move one of them away',
  }),
  'move-existing-file': destructive({
    text: () => 'Move it away first',
  }),
  'reissue-browser-certificate': safe({
    commands: () => ['metastore cert browser USER'],
    text: ([issue]) => `replace it afterwards with "${issue}"`,
  }),
  'replace-browser-certificate': destructive({
    commands: () => ['metastore cert browser USER'],
    text: ([issue]) => `move it away and run "${issue}"`,
  }),
  'history-from-backup': safe<'historyCommand'>({
    commands: ({ historyCommand }) => [historyCommand],
    text: ([list]) =>
      `A continuous backup may have the earlier changes (an encrypted one needs its key): ${list}`,
  }),
  'put-key-from-backup': destructive<'exportCommand' | 'putCommand'>({
    commands: ({ exportCommand, putCommand }) => [exportCommand, `${putCommand} < old`],
    text: ([read, write]) =>
      ['To get the old value back from it:', `  1. ${read}`, `  2. ${write}`].join('\n'),
  }),
  'import-prefix-from-backup': destructive<'exportCommand' | 'importCommand'>({
    commands: ({ exportCommand, importCommand }) => [exportCommand, importCommand],
    text: ([read, preview]) =>
      [
        'To get the old values back from it, and delete the keys that were added since:',
        `  1. ${read}`,
        `  2. ${preview}`,
        '  3. To revert every change in that preview, repeat the import without --dry-run.',
      ].join('\n'),
  }),
  'keep-whitespace': safe({
    commands: () => ['--force'],
    text: ([force]) => `remove it, or add ${force} to keep it`,
  }),
  'force-rollback': destructive({
    commands: () => ['--force'],
    text: ([force]) => `add ${force} to roll back those changes too`,
  }),
  'force-rollback-to-nothing': destructive({
    commands: () => ['--force'],
    text: ([force]) => `Nothing was written; if you mean to delete, add ${force}`,
  }),
  'force-prune': destructive({
    commands: () => ['--force'],
    text: ([force]) => `check the prefix and the file, or add ${force} to prune anyway`,
  }),
  'replace-edits': destructive({
    commands: () => ['--keep-edits'],
    text: ([keep]) =>
      `to keep an edit, make the file match it; to replace the edits, import once without ${keep}`,
  }),
  'force-undo': destructive({
    commands: () => ['--force'],
    text: ([force]) => `add ${force} to overwrite the later changes`,
  }),
  'repeat-or-force-undo': destructive({
    commands: () => ['--force'],
    text: ([force]) => `run the command again to see the change, or add ${force} to overwrite it`,
  }),
  'force-move': destructive({
    commands: () => ['--force'],
    text: ([force]) => `choose other names, or add ${force} to move anyway`,
  }),
  'move-with-rules': destructive<'steps'>({
    commands: ({ steps }) => [steps],
    text: ([steps]) =>
      [
        'The new name keeps any schema or quota that it already has.',
        'To move the rules with the keys, run this (as root, or as an owner of a parent folder):',
        `  ${steps}`,
      ].join('\n'),
  }),
  'undo-move-with-rules': destructive<'steps'>({
    commands: ({ steps }) => [steps],
    text: ([steps]) =>
      [
        'That restores only the keys. The new name keeps its rules, and any keys that it already had.',
        'If a schema or quota moved too, run this instead to restore it (as root, or as an owner of a parent folder):',
        `  ${steps}`,
      ].join('\n'),
  }),
  'defer-references': safe({
    commands: () => ['--expand'],
    text: ([expand]) =>
      `Values with references are checked as plain text. If the service expands them, add ${expand} to "schema set".`,
  }),
  'force-copy': destructive({
    commands: () => ['--force'],
    text: ([force]) => `check the source and the destination, or add ${force} to copy anyway`,
  }),
  'force-compaction': destructive({
    commands: () => ['--force'],
    text: ([force]) => `repair the backup first, or add ${force}`,
  }),
  'force-removal': destructive({
    commands: () => ['--force'],
    text: ([force]) =>
      `start or remove them first; if they are running but not reachable from here, add ${force}`,
  }),
  'replace-instead-of-adding': destructive({
    commands: () => ['--replace'],
    text: ([replace]) => `if it has lost its data, start it with ${replace}`,
  }),
  'correct-prefix': safe<'prefix'>({
    commands: () => ['--force'],
    text: ([force], { prefix }) => `use ${prefix}, or add ${force}`,
  }),
  'retry-trial': safe<'command'>({
    commands: ({ command }) => [command],
    text: ([retry]) => `If they are not at fault: ${retry}`,
  }),
  'replace-or-retry-trial': safe<'reports'>({
    commands: ({ reports }) => [`metastore instances ${reports} --retry`],
    text: ([retry]) =>
      `before you start again, write values that work, or if these are not at fault, run: ${retry}`,
  }),
  'promote-stored-values': destructive<'reports'>({
    commands: ({ reports }) => [`metastore instances ${reports} --promote`],
    text: ([promote]) => `to make those stable, run: ${promote}`,
  }),
  'promote-for-new-version': destructive<'command'>({
    commands: ({ command }) => [command],
    text: ([promote]) =>
      `If a new version of the service needs them, deploy it and run: ${promote}`,
  }),
  'accept-described-loss': destructive<'command'>({
    commands: ({ command }) => [command],
    text: ([accept]) => `to continue with the surviving records: ${accept}`,
  }),
}

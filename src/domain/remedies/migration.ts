// Remedies for a migration from etcd.

import { destructive, safe } from './remedy.js'

export const migrationRemedies = {
  'migrate-etcd-data': safe({
    commands: () => ['--migrate-from-etcd'],
    text: ([migrate]) =>
      `to migrate it, shut down etcd on all members, and start each with etcd's flags and ${migrate}`,
  }),
  'start-beside-etcd': safe<'path'>({
    commands: ({ path }) => [`--data-dir ${path}`],
    text: ([directory]) => `for a separate store without that data, pass ${directory}`,
  }),
  'open-member-list-after-migration': safe({
    commands: () => ['--anonymous-client-urls'],
    text: ([flag]) => `if you have any, start each member with ${flag}`,
  }),
  'settle-unstarted-etcd-member': destructive({
    text: () => 'start etcd again, and start or remove it',
  }),
  'settle-etcd-learner': destructive({
    text: () => 'start etcd again, and promote or remove it',
  }),
  'replace-corrupt-etcd-member': destructive({
    text: () => 'start etcd again, replace the corrupt member, and disarm the alarm',
  }),
  'replace-lagging-etcd-member': destructive({
    text: () =>
      'Stop metastore and start etcd on all members, replace the member that lacks writes, and migrate again',
  }),
  'choose-default-directory': destructive<'path'>({
    commands: () => ['--data-dir'],
    text: ([directory], { path }) => `move ${path} away, or choose one with ${directory}`,
  }),
  'move-foreign-file': destructive<'path'>({
    text: (_, { path }) => `move ${path} away first`,
  }),
  'find-etcd-data': destructive<'name'>({
    commands: ({ name }) => ['--data-dir', `--replace ${name}`, '--migrate-from-etcd'],
    text: ([directory, replace, migrate]) =>
      `correct ${directory}, use ${replace} if this member has lost its data since the migration, or omit ${migrate} to create an empty cluster`,
  }),
  'replace-or-import-again': destructive({
    commands: () => ['--replace NAME'],
    text: ([replace]) =>
      `start with ${replace}. If no member has its data, delete everything but etcd's files to import them again, which loses every write since the migration`,
  }),
  'return-to-etcd': destructive<'guard'>({
    text: (_, { guard }) =>
      `If none is left, stop all members, delete everything but etcd's files from their data directories, including ${guard}, and start etcd, which still has the data. Remove any lost member there, and migrate again`,
  }),
  'delete-etcd-guard': destructive({
    text: () =>
      'To give up those writes instead, stop metastore and delete this file on all members.',
  }),
  'keep-metastore-data': destructive<'path'>({
    text: (_, { path }) =>
      `to keep metastore's and lose what etcd has written since, move ${path} away`,
  }),
  'keep-etcd-data': destructive<'paths'>({
    text: (_, { paths }) =>
      `to use etcd's and lose every write to metastore, move everything but etcd's files out of ${paths}`,
  }),
}

# Prometheus alerting rules for metastore. Add this file to `rule_files`; see "Monitor" in the manual.
# A cluster is the targets with the same `job` and `namespace` labels.
# Generated from scripts/generate/monitoring/alerts.ts by `npm run generate`.
groups:
  - name: metastore-scrape
    rules:
      - alert: MetastoreDown
        expr: |-
          count by (job, namespace) (last_over_time(metastore_leases[1d]) or up{job=~".*metastore.*"})
          unless on (job, namespace) up == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: No member can be scraped
          description: Run `metastore status --check`. Start the members if they are down. Otherwise, check `--listen-metrics-urls`, the network and the targets in Prometheus.
      - alert: MetastoreScrapeFailing
        expr: |-
          count by (job, namespace) (up == 0 and on (job, namespace, instance) (last_over_time(metastore_leases[1d]) or up{job=~".*metastore.*"}))
          and on (job, namespace) up == 1
          unless on (job, namespace) metastore_problem{problem="member-unreachable"} == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A member cannot be scraped{{ range $i, $s := printf "up{job=%q,namespace=%q} == 0" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Its own problems raise no alert. Check that it runs, its `--listen-metrics-urls` and the network. If it has left the cluster, remove the target.
      - alert: MetastoreCrashLooping
        expr: count by (job, namespace) (changes(process_start_time_seconds[1h]) > 5 and on (job, namespace, instance) last_over_time(metastore_leases[1h]))
        labels:
          severity: warning
        annotations:
          summary: A member keeps restarting{{ range $i, $s := printf "changes(process_start_time_seconds{job=%q,namespace=%q}[1h]) > 5" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Check the end of the member's log, and whether it was killed for lack of memory or by a liveness probe.
  - name: metastore-problems
    rules:
      - alert: MetastoreNoQuorum
        expr: min by (job, namespace) (metastore_problem{problem="no-quorum"}) == 1
        for: 2m
        labels:
          severity: critical
          problem: no-quorum
        annotations:
          summary: No quorum
          description: |-
            Start or reconnect a majority of the voting members.
            If they are lost for good or have new addresses, recover on each machine in turn, beginning with any that has data:
            1. Stop the member.
            2. Run: `metastore recover --config-file FILE`
            3. Start the member.
      - alert: MetastoreNoLeader
        expr: |-
          max by (job, namespace) (metastore_problem{problem="no-leader"} == 1 unless on (job, namespace, instance) metastore_problem{problem="no-quorum"} == 1)
          unless on (job, namespace) metastore_problem{problem="member-unreachable"} == 1
        for: 15m
        labels:
          severity: warning
          problem: no-leader
        annotations:
          summary: A member does not follow the leader
          description: Unless an election is under way, check the member's log and its peer connections.
      - alert: MetastoreMemberUnreachable
        expr: max by (job, namespace) (metastore_problem{problem="member-unreachable"} == 1 unless on (job, namespace, instance) metastore_problem{problem="no-quorum"} == 1)
        for: 15m
        labels:
          severity: warning
          problem: member-unreachable
        annotations:
          summary: A member is down or unreachable{{ range $i, $s := printf "up{job=%q,namespace=%q} == 0" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Start it, or check the network and its certificates. One that runs without its data looks down until it has rejoined, and its log says why. If it is lost for good, start a replacement with `--replace NAME`, or run `metastore member remove NAME`.
      - alert: MetastoreNoFaultTolerance
        expr: max by (job, namespace) (metastore_problem{problem="no-fault-tolerance"} == 1 unless on (job, namespace, instance) metastore_problem{problem="no-quorum"} == 1)
        for: 15m
        labels:
          severity: warning
          problem: no-fault-tolerance
        annotations:
          summary: One more failure stops the cluster
          description: Bring back the members that are down before you stop another. Grow a cluster of two to three with `metastore member add NAME --peer-urls URLS` and `metastore member promote NAME`.
      - alert: MetastoreRecoveryIncomplete
        expr: max by (job, namespace) (metastore_problem{problem="recovery-incomplete"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: recovery-incomplete
        annotations:
          summary: Members have not returned since a recovery
          description: |-
            On the machine of each missing member, or its replacement:
            1. Stop the member.
            2. Run: `metastore recover --config-file FILE`
            3. Start the member.
            To keep a smaller cluster instead, run `metastore member remove NAME` for each.
      - alert: MetastorePeerLinkDown
        expr: max by (job, namespace) (metastore_problem{problem="peer-link-down"} == 1 unless on (job, namespace, instance) metastore_problem{problem="no-quorum"} == 1)
        for: 15m
        labels:
          severity: warning
          problem: peer-link-down
        annotations:
          summary: Running members cannot reach each other
          description: Check the network, firewalls and peer certificates between them.
      - alert: MetastoreMemberBehind
        expr: max by (job, namespace) (metastore_problem{problem="member-behind"} == 1 unless on (job, namespace, instance) metastore_problem{problem="no-quorum"} == 1)
        for: 15m
        labels:
          severity: warning
          problem: member-behind
        annotations:
          summary: A member lags behind the leader
          description: If it does not catch up, check the member's disk latency, CPU and network.
      - alert: MetastoreMemberUnconfirmed
        expr: max by (job, namespace) (metastore_problem{problem="member-unconfirmed"} == 1 unless on (job, namespace, instance) metastore_problem{problem="no-quorum"} == 1)
        for: 15m
        labels:
          severity: warning
          problem: member-unconfirmed
        annotations:
          summary: A member without data may not vote yet
          description: Start the members that are down or, if this one has never run in the cluster, restart it with `--confirm-first-start`.
      - alert: MetastoreMemberWaiting
        expr: max by (job, namespace) (metastore_problem{problem="member-waiting"} == 1)
        for: 15m
        labels:
          severity: warning
          problem: member-waiting
        annotations:
          summary: A member serves no clients yet{{ range $i, $s := printf "metastore_problem{problem='member-waiting',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: It serves once it has caught up with a leader. If it has none, start a majority of the voting members, and check the peer URLs and firewalls.
      - alert: MetastoreClockSkew
        expr: max by (job, namespace) (metastore_problem{problem="clock-skew"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: clock-skew
        annotations:
          summary: The members' clocks differ
          description: Synchronize the clocks of their machines, for example with NTP.
      - alert: MetastoreMixedReleases
        expr: max by (job, namespace) (metastore_problem{problem="mixed-releases"} == 1 unless on (job, namespace, instance) metastore_problem{problem="no-quorum"} == 1)
        for: 6h
        labels:
          severity: warning
          problem: mixed-releases
        annotations:
          summary: Members run different releases
          description: Finish the upgrade, one member at a time. New features stay off until then.
      - alert: MetastoreInitialClusterOutdated
        expr: max by (job, namespace) (metastore_problem{problem="initial-cluster-outdated"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: initial-cluster-outdated
        annotations:
          summary: A member's initial cluster is unsafe after a lost volume{{ range $i, $s := printf "metastore_problem{problem='initial-cluster-outdated',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Put the current members in its `--initial-cluster` and its own address in `--initial-advertise-peer-urls`, and restart it. With a continuous backup, most changes of members need no new list.
      - alert: MetastoreEtcdCanStart
        expr: max by (job, namespace) (metastore_problem{problem="etcd-can-start"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: etcd-can-start
        annotations:
          summary: etcd could start again and serve outdated data{{ range $i, $s := printf "metastore_problem{problem='etcd-can-start',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: "Run `touch proxy` in the member's data directory: etcd exits if it finds that file. This clears when the member restarts."
      - alert: MetastoreForceFlagIgnored
        expr: max by (job, namespace) (metastore_problem{problem="force-flag-ignored"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: force-flag-ignored
        annotations:
          summary: A member still has the flag of an earlier recovery{{ range $i, $s := printf "metastore_problem{problem='force-flag-ignored',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Remove `--force-new-cluster` from its settings, and restart it. The flag applies again after a start without it.
      - alert: MetastoreWritesLost
        expr: max by (job, namespace) (metastore_problem{problem="writes-lost"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: writes-lost
        annotations:
          summary: A majority has lost acknowledged writes, as by starting on old disks{{ range $i, $s := printf "metastore_problem{problem='writes-lost',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: |-
            To keep those writes and lose all later ones:
            1. Stop all members.
            2. On the member that has the writes, run: `metastore recover --config-file FILE --from local`
            3. Start that member.
            4. On each other machine, run: `metastore recover --config-file FILE --from cluster`
            5. Start those members.
            To give those writes up instead:
            1. Stop the member that has the writes.
            2. On its machine, run: `metastore recover --config-file FILE --from cluster`
            3. Start it.
      - alert: MetastoreWritesStranded
        expr: max by (job, namespace) (metastore_problem{problem="writes-stranded"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: writes-stranded
        annotations:
          summary: Former members have writes that the recovered cluster lacks
          description: |-
            To keep their writes and lose all that this cluster has taken since its recovery:
            1. Stop all members.
            2. On the former member with the highest revision, run: `metastore recover --config-file FILE --from local`
            3. Start that member.
            4. On each other machine, run: `metastore recover --config-file FILE --from cluster`
            5. Start those members.
            To keep this cluster and give their writes up, on each of those machines:
            1. Stop the member.
            2. Run: `metastore recover --config-file FILE --from cluster`
            3. Start the member.
            For one that will not return at that address, run `metastore member remove ID`.
      - alert: MetastoreDataCorrupt
        expr: max by (job, namespace) (metastore_problem{problem="data-corrupt"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: data-corrupt
        annotations:
          summary: The members' data differs, and writes are rejected
          description: |-
            Continue from one member:
            1. Stop all members.
            2. On one whose data is right, run: `metastore recover --config-file FILE --from local`
            3. Start that member.
            4. On each other machine, run: `metastore recover --config-file FILE --from cluster`
            5. Start those members.
            6. Run: `etcdctl alarm disarm`
      - alert: MetastorePartitionsLost
        expr: max by (job, namespace) (metastore_problem{problem="partitions-lost"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: partitions-lost
        annotations:
          summary: Topic partitions have lost data
          description: Start any member that is down. Otherwise, find them with `metastore topic describe TOPIC` and run `metastore topic accept-loss TOPIC --partition NUMBER`.
      - alert: MetastorePartitionsWaiting
        expr: max by (job, namespace) (metastore_problem{problem="partitions-waiting"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: partitions-waiting
        annotations:
          summary: Topic partitions wait for their best copy after a recovery
          description: |-
            Start each machine that they wait for, and keep the backup reachable. After a recovery, recover that machine first.
            To continue without a machine, and lose the records that only it has, run: `metastore member remove NAME`
            To continue one partition with what is reachable now, run: `metastore topic accept-loss TOPIC --partition NUMBER`
      - alert: MetastorePartitionsOffline
        expr: max by (job, namespace) (metastore_problem{problem="partitions-offline"} == 1 unless on (job, namespace, instance) metastore_problem{problem="no-quorum"} == 1)
        for: 10m
        labels:
          severity: critical
          problem: partitions-offline
        annotations:
          summary: Topic partitions are unavailable
          description: Start the members that are down, or finish the recovery if one is under way. `metastore topic describe TOPIC` shows the replicas.
      - alert: MetastorePartitionsUnderReplicated
        expr: |-
          max by (job, namespace) (metastore_problem{problem="partitions-under-replicated"} == 1 unless on (job, namespace, instance) metastore_problem{problem="no-quorum"} == 1)
          unless on (job, namespace) metastore_problem{problem="member-unreachable"} == 1
        for: 15m
        labels:
          severity: warning
          problem: partitions-under-replicated
        annotations:
          summary: Topic partitions lack a replica
          description: Start the members that are down, or free disk space. `metastore topic describe TOPIC` shows the replicas. Missing ones are copied automatically to members that are below `--max-partition-replicas`.
      - alert: MetastorePartitionsRebuilding
        expr: max by (job, namespace) (metastore_problem{problem="partitions-rebuilding"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: partitions-rebuilding
        annotations:
          summary: Damaged topic replicas are being rebuilt
          description: Keep the other replicas running until it finishes, and check the disk.
      - alert: MetastoreTopicsSingleCopy
        expr: max by (job, namespace) (metastore_problem{problem="topics-single-copy"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: topics-single-copy
        annotations:
          summary: Topics from an earlier release lose records with one disk
          description: For each, run `metastore topic alter TOPIC --replicas 3`, or with two voters `metastore topic alter TOPIC --replicas 2`. To keep a single copy, confirm it with `metastore topic alter TOPIC --replicas 1`.
      - alert: MetastoreBackupFailing
        expr: |-
          max by (job, namespace) (metastore_problem{problem="backup-failing"} == 1)
          unless on (job) max by (job) (metastore_archive_lag_seconds) > 60
        for: 5m
        labels:
          severity: critical
          problem: backup-failing
        annotations:
          summary: Backups fail
          description: Check that the backup directory or bucket exists, has room and is writable. The member's log has the error.
      - alert: MetastoreBackupKey
        expr: max by (job, namespace) (metastore_problem{problem="backup-key"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: backup-key
        annotations:
          summary: A member's keys do not match the backup{{ range $i, $s := printf "metastore_problem{problem='backup-key',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Give the member a readable `--backup-key-file FILE` with every key that the backup uses; the member that last wrote it has them. Append keys instead of overwriting a file, which may hold the only copy. That takes effect without a restart. If the backup is not encrypted, or a key is lost, give every member a new `--backup-directory BACKUP_URL` instead.
      - alert: MetastoreBackupBehind
        expr: |-
          max by (job, namespace) (metastore_problem{problem="backup-behind"} == 1 unless on (job, namespace, instance) metastore_problem{problem="no-quorum"} == 1)
          unless on (job) max by (job) (metastore_archive_lag_seconds) > 60
          unless on (job, namespace) metastore_problem{problem="backup-failing"} == 1
        for: 10m
        labels:
          severity: critical
          problem: backup-behind
        annotations:
          summary: Recent changes are not backed up
          description: Check the members' logs, and that the backup directory or bucket is reachable and fast enough.
      - alert: MetastoreBackupUnrestorable
        expr: max by (job, namespace) (metastore_problem{problem="backup-unrestorable"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: backup-unrestorable
        annotations:
          summary: The backup would not bring the cluster back{{ range $i, $s := printf "metastore_problem{problem='backup-unrestorable',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Give every member the same backup directory, permission to read all of its files, and a volume that holds the snapshot. Look for damage with `metastore snapshot list BACKUP_URL --verify`, and move the damaged files out of the backup. The member's log has any error. It checks again within 5 minutes.
      - alert: MetastoreBackupGap
        expr: |-
          max by (job, namespace) (metastore_problem{problem="backup-gap"} == 1)
          unless on (job) (increase(metastore_archive_gaps_total[1h]) > 0 or (metastore_archive_gaps_total > 0 and time() - process_start_time_seconds < 3600))
        for: 5m
        labels:
          severity: warning
          problem: backup-gap
        annotations:
          summary: Some revisions cannot be restored
          description: See what remains with `metastore snapshot list BACKUP_URL --verify`, and the cause in the member's log. This clears after an hour.
      - alert: MetastoreBackupMissing
        expr: max by (job, namespace) (metastore_problem{problem="backup-missing"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: backup-missing
        annotations:
          summary: The backup is gone, or is another one{{ range $i, $s := printf "metastore_problem{problem='backup-missing',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Mount the backup's disk, or put its files back. This clears once the member finds them. If you emptied or replaced the backup on purpose, run `metastore accept backup-missing --config-file FILE` on the member's machine.
      - alert: MetastoreBackupNotContinuous
        expr: max by (job, namespace) (metastore_problem{problem="backup-not-continuous"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: backup-not-continuous
        annotations:
          summary: A shared backup gets only scheduled snapshots
          description: Give this cluster its own `--backup-directory`, even if it replaces the one that wrote the backup. Or keep to snapshots with `--backup-continuous=false`.
      - alert: MetastoreBackupRecordsDiffer
        expr: max by (job, namespace) (metastore_problem{problem="backup-records-differ"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: backup-records-differ
        annotations:
          summary: Only some members back up topic records
          description: Restart each member that omits them with `--backup-include-records=true`, or remove that setting from its configuration file. To back up no records, give every member `--backup-include-records=false`.
      - alert: MetastoreRecoveryIgnored
        expr: max by (job, namespace) (metastore_problem{problem="recovery-ignored"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: recovery-ignored
        annotations:
          summary: The backup has the marker of a recovery that did not replace this cluster
          description: "If a rehearsal or a copy has used this backup, run `metastore accept recovery-ignored --config-file FILE` on a member's machine, which gives up nothing. If the status then reports backup-not-current, run \"metastore accept backup-not-current --config-file FILE\". If the recovery was real, two clusters are serving: stop all members of the one that you give up, and on each of their machines, run: `metastore recover --config-file FILE --from cluster`"
      - alert: MetastoreBackupUnused
        expr: max by (job, namespace) (metastore_problem{problem="backup-unused"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: backup-unused
        annotations:
          summary: The cluster started without its data
          description: |-
            Restore the earlier data, or keep the new cluster:
            1. Stop all members, the leader last, and any other cluster that writes to the backup.
            2. On the leader's machine, choose the data.
               To restore the backup's revisions and records, run: `metastore recover --config-file FILE --from backup --timeline TIMELINE`
               To keep this cluster and abandon those, run: `metastore recover --config-file FILE --from local`
            3. Start that member.
            4. On each other machine, run: `metastore recover --config-file FILE --from cluster`
            5. Start those members.
      - alert: MetastoreBackupNotCurrent
        expr: max by (job, namespace) (metastore_problem{problem="backup-not-current"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: backup-not-current
        annotations:
          summary: A restore would not choose this cluster
          description: |-
            If a copy or an unrelated cluster shares the backup, first give that its own `--backup-directory`. To keep this cluster without a restart, and give up the revisions and records that only the backup has, run `metastore accept backup-not-current --config-file FILE` on a member's machine. Or choose with a restart:
            1. Stop all members, the leader last, and any other cluster that writes to the backup.
            2. On the leader's machine, choose the data.
               To restore the backup's revisions and records, run: `metastore recover --config-file FILE --from backup --timeline TIMELINE`
               To keep this cluster and abandon those, run: `metastore recover --config-file FILE --from local`
            3. Start that member.
            4. On each other machine, run: `metastore recover --config-file FILE --from cluster`
            5. Start those members.
      - alert: MetastoreCertificateExpired
        expr: max by (job, namespace) (metastore_problem{problem="certificate-expired"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: certificate-expired
        annotations:
          summary: A certificate has expired, or is about to{{ range $i, $s := printf "metastore_problem{problem='certificate-expired',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Run `metastore cert renew FOLDER` or use your own CA, and copy the new certificates over the member's. No restart is needed.
      - alert: MetastoreCertificateExpiring
        expr: max by (job, namespace) (metastore_problem{problem="certificate-expiring"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: certificate-expiring
        annotations:
          summary: A certificate is due for renewal{{ range $i, $s := printf "metastore_problem{problem='certificate-expiring',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Run `metastore cert renew FOLDER` or use your own CA, and copy the new certificates over the member's. No restart is needed.
      - alert: MetastoreCaExpired
        expr: max by (job, namespace) (metastore_problem{problem="ca-expired"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: ca-expired
        annotations:
          summary: A CA has expired, or is about to{{ range $i, $s := printf "metastore_problem{problem='ca-expired',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: In a cluster from `init`, run `metastore cert renew`, which extends the CAs, and copy the `.crt` files to the members and clients. To replace the CAs and keys too, then run `metastore cert rotate start` and follow its steps. With your own CA, add a new one to every member's and client's trusted CAs, and then issue all certificates from it.
      - alert: MetastoreCaExpiring
        expr: max by (job, namespace) (metastore_problem{problem="ca-expiring"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: ca-expiring
        annotations:
          summary: A CA is due for replacement{{ range $i, $s := printf "metastore_problem{problem='ca-expiring',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: In a cluster from `init`, run `metastore cert renew`, which extends the CAs, and copy the `.crt` files to the members and clients. To replace the CAs and keys too, then run `metastore cert rotate start` and follow its steps. With your own CA, add a new one to every member's and client's trusted CAs, and then issue all certificates from it.
      - alert: MetastoreCertificateUnusable
        expr: max by (job, namespace) (metastore_problem{problem="certificate-unusable"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: certificate-unusable
        annotations:
          summary: Changed TLS files cannot be loaded{{ range $i, $s := printf "metastore_problem{problem='certificate-unusable',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Correct them before the member restarts. Its log names the file and the error.
      - alert: MetastoreCertificateUntrusted
        expr: max by (job, namespace) (metastore_problem{problem="certificate-untrusted"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: certificate-untrusted
        annotations:
          summary: A peer certificate is not trusted{{ range $i, $s := printf "metastore_problem{problem='certificate-untrusted',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: "Add its CA to `--peer-trusted-ca-file` on every member, or install a trusted certificate. Restart no member until then: new peer connections fail, and open ones are kept only while the quorum needs them."
      - alert: MetastoreClientCertificateExpiring
        expr: max by (job, namespace) (metastore_problem{problem="client-certificate-expiring"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: client-certificate-expiring
        annotations:
          summary: A client certificate is due for renewal{{ range $i, $s := printf "metastore_problem{problem='client-certificate-expiring',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Run `metastore cert renew` or use your own CA, and reconnect the client with its new certificate. If several clients share the user, renew them all; this can then take an hour to clear.
      - alert: MetastoreRotationIncomplete
        expr: max by (job, namespace) (metastore_problem{problem="rotation-incomplete"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: rotation-incomplete
        annotations:
          summary: A step of a CA rotation has not reached every member
          description: Copy the `.crt` and `.key` files of each member's folder to that member, from the directory where `cert rotate` last ran. Do not run the next step before that. Old keys work until every member has the last step's files. If your `admin/` is an older copy, update it instead.
      - alert: MetastoreAuthDisabled
        expr: max by (job, namespace) (metastore_problem{problem="auth-disabled"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: auth-disabled
        annotations:
          summary: Authentication is disabled
          description: Run `metastore auth enable`. If it is meant to be off, restart the members without `--initial-auth`.
      - alert: MetastoreLoginIssuerUnknown
        expr: max by (job, namespace) (metastore_problem{problem="login-issuer-unknown"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: login-issuer-unknown
        annotations:
          summary: Users are bound to an issuer that a member lacks{{ range $i, $s := printf "metastore_problem{problem='login-issuer-unknown',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Restart the member with that `--login-issuer`, or correct the user with `metastore user add NAME --issuer URL --claim NAME=VALUE`. The two must match exactly, including a final slash.
      - alert: MetastoreLoginKeysStale
        expr: max by (job, namespace) (metastore_problem{problem="login-keys-stale"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: login-keys-stale
        annotations:
          summary: A token issuer's keys cannot be loaded{{ range $i, $s := printf "metastore_problem{problem='login-keys-stale',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: "Make the `jwks-url` or `jwks-file` of `--login-issuer` readable from the member, which retries every 30 s. Avoid restarting it until then: it keeps the previous keys only in memory."
      - alert: MetastorePeerPortExposed
        expr: max by (job, namespace) (metastore_problem{problem="peer-port-exposed"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: peer-port-exposed
        annotations:
          summary: A peer port bypasses authentication{{ range $i, $s := printf "metastore_problem{problem='peer-port-exposed',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: 'If only members can reach the peer ports or use their addresses, start each member with `ETCD_PEER_PORT_FIREWALLED=true` or `--peer-port-firewalled`. Otherwise, use https peer URLs with `--peer-trusted-ca-file`. An existing cluster must also record each new URL with `etcdctl member update ID --peer-urls=URL`: to keep its quorum, follow "Switch to peer certificates" in docs/operations/tls-and-auth.md. Until then, the member cannot restart.'
      - alert: MetastoreDiskFull
        expr: max by (job, namespace) (metastore_problem{problem="disk-full"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: disk-full
        annotations:
          summary: A disk is full{{ range $i, $s := printf "metastore_problem{problem='disk-full',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Free space or enlarge the disk. To shrink the data, delete keys and run `metastore compact now`, set `--early-compaction=on`, or shorten the topics' retention.
      - alert: MetastoreDiskLow
        expr: max by (job, namespace) (metastore_problem{problem="disk-low"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: disk-low
        annotations:
          summary: A disk is nearly full{{ range $i, $s := printf "metastore_problem{problem='disk-low',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Free space or enlarge the disk. To shrink the data, delete keys and run `metastore compact now`, set `--early-compaction=on`, or shorten the topics' retention.
      - alert: MetastoreDiskSlow
        expr: max by (job, namespace) (metastore_problem{problem="disk-slow"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: disk-slow
        annotations:
          summary: A disk is persistently slow{{ range $i, $s := printf "metastore_problem{problem='disk-slow',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Check the volume's I/O limits and what else uses it, or give the member a faster disk. If the disk is idle, check whether the member is short of CPU time.
      - alert: MetastoreQuotaFull
        expr: max by (job, namespace) (metastore_problem{problem="quota-full"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: quota-full
        annotations:
          summary: The storage quota is exceeded, and new data is rejected
          description: Delete keys and run `metastore compact now`, set `--early-compaction=on`, or raise `--quota-backend-bytes`. `metastore top` shows the largest prefixes.
      - alert: MetastoreQuotaLow
        expr: max by (job, namespace) (metastore_problem{problem="quota-low"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: quota-low
        annotations:
          summary: The storage quota is nearly used up
          description: Delete keys and run `metastore compact now`, set `--early-compaction=on`, or raise `--quota-backend-bytes`. `metastore top` shows the largest prefixes.
      - alert: MetastoreLeasedSetting
        expr: max by (job, namespace) (metastore_problem{problem="leased-setting"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: leased-setting
        annotations:
          summary: A setting under a schema is attached to a lease
          description: Write each setting without a lease (`metastore put KEY VALUE`), or let it expire. Move a lock or a registration out of the prefix, because it cannot be written there again.
      - alert: MetastorePrefixQuota
        expr: max by (job, namespace) (metastore_problem{problem="prefix-quota"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: prefix-quota
        annotations:
          summary: A prefix has reached or is close to its quota
          description: "`metastore quota list` shows the usage. Raise the quota with `metastore quota set PREFIX --bytes SIZE`, or delete keys and run `metastore compact now`, which deletes the history of every prefix."
      - alert: MetastoreSchemaNotEnforced
        expr: max by (job, namespace) (metastore_problem{problem="schema-not-enforced"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: schema-not-enforced
        annotations:
          summary: A stored schema is not enforced as written
          description: Run `metastore schema set PREFIX FILE` with the schema's file, and correct what it reports. `metastore schema get PREFIX` prints the stored schema, which works as before until then.
      - alert: MetastoreMemoryFull
        expr: max by (job, namespace) (metastore_problem{problem="memory-full"} == 1)
        for: 1m
        labels:
          severity: critical
          problem: memory-full
        annotations:
          summary: Memory is full, and new data is rejected
          description: Delete keys and run `metastore compact now`, set `--auto-compaction-retention` or `--early-compaction=on`, or add memory. `metastore top` shows the largest prefixes.
      - alert: MetastoreMemoryLow
        expr: max by (job, namespace) (metastore_problem{problem="memory-low"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: memory-low
        annotations:
          summary: Memory is nearly full{{ range $i, $s := printf "metastore_problem{problem='memory-low',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Delete keys and run `metastore compact now`, set `--auto-compaction-retention` or `--early-compaction=on`, or add memory. `metastore top` shows the largest prefixes.
      - alert: MetastoreHistoryLarge
        expr: max by (job, namespace) (metastore_problem{problem="history-large"} == 1)
        for: 5m
        labels:
          severity: warning
          problem: history-large
        annotations:
          summary: History takes most of the memory for data{{ range $i, $s := printf "metastore_problem{problem='history-large',job=%q,namespace=%q} == 1" $labels.job $labels.namespace | query | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}
          description: Set or shorten `--auto-compaction-retention`, for example to 1h, set `--early-compaction=on`, or run `metastore compact 1h`.
  - name: metastore-backup
    rules:
      - alert: MetastoreArchiveBehind
        expr: max by (job) (metastore_archive_lag_seconds) > 60
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Continuous backup is {{ $value | humanizeDuration }} behind
          description: Losing the cluster now would lose these changes. Check the members' logs, and that the backup directory or bucket is reachable and fast enough.
      - alert: MetastoreArchiveGap
        expr: increase(metastore_archive_gaps_total[1h]) > 0 or (metastore_archive_gaps_total > 0 and time() - process_start_time_seconds < 3600)
        labels:
          severity: warning
        annotations:
          summary: Continuous backup has a new gap
          description: Some revisions cannot be restored. `metastore snapshot list BACKUP_URL` shows which.
      - alert: MetastoreArchiveUnreliable
        expr: |-
          sum by (job, namespace) (increase(metastore_archive_failures_total[10m])) > 0
          unless on (job, namespace) min_over_time(metastore_problem{problem="backup-failing"}[5m]) == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: Continuous backup keeps failing intermittently
          description: Check that the backup directory or bucket exists, has room and is writable. The member's log has the error.

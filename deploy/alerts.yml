# Prometheus alerting rules for continuous backup (--backup-continuous). Add this file to `rule_files`.
groups:
  - name: metastore-backup
    rules:
      - alert: MetastoreArchiveBehind
        expr: max by (job) (metastore_archive_lag_seconds) > 60
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Continuous backup is {{ $value | humanizeDuration }} behind
          description: Losing the cluster now would lose these changes. See `metastore status` and the members' logs.
      - alert: MetastoreArchiveGap
        # The second term catches a gap that a member leaves before its first scrape.
        expr: >-
          increase(metastore_archive_gaps_total[1h]) > 0
          or (metastore_archive_gaps_total > 0 and time() - process_start_time_seconds < 3600)
        labels:
          severity: warning
        annotations:
          summary: Continuous backup has a new gap
          description: Some revisions cannot be restored. `metastore snapshot list` shows which.

groups:
  - name: alkstore
    rules:
      # The first two rules assume a scrape job named `alkstore`.
      - alert: AlkstoreDown
        expr: up{job="alkstore"} == 0 or alkstore_database_up == 0
        for: 2m
        labels: {severity: error}
        annotations:
          summary: "A worker or its database is down. Run: alkstore doctor"
      - alert: AlkstoreMissing
        # Service discovery drops a worker that is gone, so its `up` disappears instead of being 0.
        expr: absent(up{job="alkstore"})
        for: 2m
        labels: {severity: error}
        annotations:
          summary: "Prometheus has no alkstore process to scrape. Run: alkstore workers"

      - alert: AlkstoreFinding
        # The alert has the finding's own severity.
        expr: >
          max by (shard, code, severity, kind, subject, consumer)
            (alkstore_findings{severity=~"warning|error"})
        for: 2m
        annotations:
          summary: "{{ $labels.code }} for {{ $labels.subject }}. Run: alkstore doctor"
      - alert: WorkStalled
        # A healthy application can have these findings too, but rarely for an hour.
        expr: >
          max by (shard, code, kind, subject, consumer) (alkstore_findings{
            code=~"job.slow|job.snoozing|job.unread|consumer.stuck|schedule.blocked|schedule.paused"})
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.code }} for {{ $labels.subject }} has lasted an hour. Run: alkstore doctor"
      - alert: JobDied
        # The counter covers dead jobs that were deleted before a scrape.
        expr: >
          max by (shard, queue) (alkstore_queue_recent_deaths > 0
            or increase(alkstore_jobs_handled_total{outcome="dead"}[15m]) > 0)
        labels: {severity: warning}
        annotations:
          summary: "A job of {{ $labels.queue }} has died. Run: alkstore search --state dead"
      - alert: ClaimLost
        # increase() misses the first value of a series, so also look for new series.
        expr: >
          max by (shard, queue) (increase(alkstore_jobs_handled_total{outcome="lost"}[15m]) > 0
            or (alkstore_jobs_handled_total{outcome="lost"} > 0
              unless last_over_time(alkstore_jobs_handled_total[1h] offset 15m)))
        labels: {severity: warning}
        annotations:
          summary: "A job of {{ $labels.queue }} lost its claim and may run twice. Run: alkstore workers"

      # The remaining rules overlap with AlkstoreFinding. Keep those whose thresholds you want to set.
      - alert: JobsWaiting
        expr: max by (shard, queue) (alkstore_queue_oldest_ready_age_seconds) > 300
        labels: {severity: warning}
        annotations:
          summary: "Jobs of {{ $labels.queue }} are not starting. Run: alkstore doctor"
      - alert: JobsBlocked
        expr: max by (shard, queue, behind) (alkstore_queue_oldest_blocked_age_seconds) > 900
        labels: {severity: warning}
        annotations:
          summary: "Jobs of {{ $labels.queue }} wait for a {{ $labels.behind }}. Run: alkstore doctor"
      - alert: JobsHeld
        expr: max by (shard, queue) (alkstore_queue_held_jobs) > 0
        labels: {severity: warning}
        annotations:
          summary: "Jobs of {{ $labels.queue }} are held. Run: alkstore search --state held"
      - alert: TaskScheduleLate
        expr: time() - max by (shard, task, kind) (alkstore_task_next_run_timestamp_seconds) > 300
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A run of {{ $labels.task }} is overdue. Run: alkstore schedules"
      - alert: QueueScheduleLate
        expr: time() - max by (shard, schedule) (alkstore_schedule_next_fire_timestamp_seconds) > 300
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A run of {{ $labels.schedule }} is overdue. Run: alkstore schedules"
      - alert: ConsumerBlocked
        expr: max by (shard, stream, consumer) (alkstore_consumer_state{state=~"failing|stopped"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "An event blocks {{ $labels.consumer }}. Run: alkstore stream consumers"
      - alert: ConsumerBehind
        expr: max by (shard, stream, consumer) (alkstore_consumer_lag_events) > 10000
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.consumer }} is far behind. Run: alkstore stream consumers"

# Alert rules for Quorate. In prometheus.yml: rule_files: [prometheus-alerts.yml]
# They expect a scrape job named "quorate" with all nodes of one cluster as its targets.
groups:
  - name: quorate
    rules:
      - alert: QuorateNodeDown
        expr: up{job="quorate"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not answer'
          description: Start the node again. The cluster works as long as more than half of its voters answer.

      # Nodes that are down export nothing, so no other rule can notice that all of them are.
      - alert: QuorateDown
        expr: absent(up{job="quorate"} == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No node answers
          description: Start the nodes. If they run, check the address and the access token of the scrape job.

      - alert: QuorateNoLeader
        expr: max by (job) (quorate_leader_known) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: No node knows a leader, so nothing can be written
          description: More than half of the voters must run and reach each other. See quorate raft status.

      - alert: QuorateNoSpareVoter
        expr: max by (job) (quorate_voters_alive) == floor(max by (job) (quorate_voters) / 2) + 1 and max by (job) (quorate_voters) > 2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: If one more voter fails, nothing can be written
          description: Start the missing voters again, or replace them.

      - alert: QuorateDiskNearlyFull
        expr: quorate_log_disk_used_ratio > 0.85
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is {{ $value | humanizePercentage }} full'
          description: Writes are refused when the disk is nearly full. Free space or lower LOG_RETENTION.

      - alert: QuorateDiskSilent
        expr: quorate_log_write_waits_seconds > 5
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: 'The disk of {{ $labels.instance }} has not finished a write for {{ $value | humanizeDuration }}'
          description: Check the disk and its controller.

      - alert: QuorateRefusesWrites
        expr: quorate_log_backpressure_level == 3
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} refuses writes, since its disk does not keep up'
          description: Look for other programs that use the disk, or slow the producers down.

      - alert: QuorateDivergence
        expr: quorate_divergences > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} found nodes that decided an entry differently'
          description: Keep the data directories and run quorate log verify on a copy of each.

      - alert: QuorateClockOff
        expr: abs(quorate_clock_offset_seconds) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}'
          description: Check its time synchronisation. Leases are measured with the clock of the leader.

      - alert: QuorateLoopInTrouble
        expr: quorate_troubled_loops > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} background loops of {{ $labels.instance }} keep failing'
          description: GET /loops/health names them and their last errors.

      - alert: QuorateWorkNotClaimed
        expr: max by (job, queue) (quorate_work_oldest_pending_seconds) > 3600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'An item of the queue {{ $labels.queue }} has waited for {{ $value | humanizeDuration }}'
          description: Either too few workers claim from this queue, or none has what the item requires.

      # Not increase(), which misses the first sample of a new queue, and takes a node that catches up for new deaths.
      # The rule rests while Prometheus has no earlier scrape to compare with.
      - alert: QuorateWorkDead
        expr: |
          max by (job, queue) (quorate_work_events_total{event="dead"})
            > (
              max by (job, queue) (max_over_time(quorate_work_events_total{event="dead"}[1h] offset 15m))
                or max by (job, queue) (quorate_work_events_total{event="dead"}) * 0
            )
            unless on (job) (up unless on (job) max_over_time(up[1h] offset 15m) == 1)
        labels: { severity: warning }
        annotations:
          summary: 'Items of the queue {{ $labels.queue }} failed in every attempt'
          description: quorate work list --status dead lists them, quorate why work ID tells what happened, and quorate work retry ID revives one.

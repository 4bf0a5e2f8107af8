# Alerts for Prometheus. docs/operate.md has a section for each: what it means, and what to do.
# They are for clusters and for jobs that run as one process or pod. The tasks of such a job have worker="".
groups:
  - name: askback
    rules:
      - alert: AskbackDown
        expr: up{job="askback"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "The process at {{ $labels.instance }} has not answered Prometheus for a minute."

      - alert: AskbackNotReady
        expr: askback_ready == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: "The process at {{ $labels.instance }} runs and does not do its work. Its /readyz, or the log of a pod, has the reason."

      - alert: AskbackNoLeader
        # Only where there is a cluster: a nimbus or a supervisor answers, or a target that was a nimbus is down.
        expr: >-
          absent(askback_nimbus_leader == 1) and on () (
          askback_nimbus_leader or askback_supervisor_slots
          or (up == 0 and on (job, instance) last_over_time(askback_nimbus_leader[1d]))
          )
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "No nimbus leads"
          description: "Topologies run on, but tasks of a lost supervisor are not moved, and nothing can be submitted."

      - alert: AskbackSupervisorSilent
        expr: askback_cluster_supervisors{state="silent"} > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} supervisors send no heartbeats"
          description: "Their tasks run elsewhere if there is room. askback list names them."

      - alert: AskbackStoreFull
        expr: askback_cluster_store_full == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "The store of the NATS servers is full"
          description: "Task logs take nothing, so topologies come to a stop until there is room."

      - alert: AskbackStoreBehind
        expr: askback_cluster_store_servers_behind > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} NATS servers have incomplete copies"
          description: "The loss of another NATS server may stop the cluster. askback list names the servers."

      - alert: AskbackTopologyFailed
        expr: >-
          askback_topology_status{status="failed"} == 1
          or on (topology) max by (topology) (askback_task_state{state="failed",worker=""}) == 1
        labels:
          severity: critical
        annotations:
          summary: "Topology {{ $labels.topology }} has failed"
          description: "One of its tasks cannot go on. Nothing is lost: the repaired program goes on from its log."

      - alert: AskbackTopologyShort
        expr: askback_topology_short == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Topology {{ $labels.topology }} has no room"
          description: "Some of its tasks run nowhere: the supervisors lack slots, memory, processor time or a tag."

      - alert: AskbackTopologyProblem
        # Like nimbus, the rule for a pod leaves out tasks that wait for a task with a problem of its own.
        expr: >-
          askback_topology_problems > 0
          or count by (topology, kind) (
          askback_task_problem_seconds{worker=""} unless (
          askback_task_problem_seconds{kind=~"credit|retention|order"}
          and on (topology) askback_task_problem_seconds{worker="",kind=~"call|outage|restarts|log|input"}
          ))
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Topology {{ $labels.topology }} has a problem: {{ $labels.kind }}"
          description: "{{ $value }} tasks or workers have been kept from their work for a minute, are near a limit (memory, room), refuse all deliveries (refused), or wait at a bad row (bad_rows). The web UI names them, with the cause."

      - alert: AskbackTaskLogFull
        expr: askback_topology_log_bytes > askback_topology_log_limit_bytes - clamp_min(askback_topology_log_limit_bytes / 10, 257 * 1024)
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The task log of {{ $labels.topology }} is nearly full"
          description: "{{ $value | humanize1024 }}B are used, and less than a tenth is left, or less than one record of a snapshot. For a pod the limit is its disk. A full log stops the topology."

      - alert: AskbackStandbyBehind
        expr: >-
          count by (topology) (
          askback_topology_ready_standbys < askback_topology_standbys or askback_standby_lag_seconds > 30
          or askback_standby_ready{worker=""} == 0
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A standby of {{ $labels.topology }} is missing or lags"
          description: "The topology works, but a task that is lost now must read its state first. The tab State of the web UI shows its standbys."

      - alert: AskbackSourceBehind
        # The lag is huge, or it has grown twice in a row and is more than the source reads in a minute.
        expr: >-
          max by (topology, operator) (askback_task_source_lag) > 1e9
          or (
          max by (topology, operator) (askback_task_source_lag)
          and max by (topology, operator) (min_over_time(askback_task_source_lag[5m]))
          > 500 + max by (topology, operator) (max_over_time(askback_task_source_lag[5m] offset 10m))
          and max by (topology, operator) (min_over_time(askback_task_source_lag[5m] offset 10m))
          > 500 + max by (topology, operator) (max_over_time(askback_task_source_lag[5m] offset 20m))
          unless max by (topology, operator) (askback_task_source_lag)
          < 60 * max by (topology, operator) (deriv(askback_task_source_done[5m]))
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Source {{ $labels.operator }} of {{ $labels.topology }} is far behind, or falls behind"
          description: "Its lag is {{ $value | humanize }}: offsets for Kafka, messages for JetStream, bytes for files. For PostgreSQL it is bytes of WAL, which the slot keeps on the server's disk."

      - alert: AskbackSavepointOld
        # A restart leaves a gap in the series, which would begin the five minutes anew.
        expr: max by (topology) (last_over_time(askback_savepoint_age_seconds[3m]) > 2 * last_over_time(askback_savepoint_interval_seconds[3m]))
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The backups of {{ $labels.topology }} have stopped"
          description: "It knows of no whole savepoint of the last {{ $value | humanizeDuration }}, which is more than two intervals of its schedule."

      - alert: AskbackExpiry
        expr: min by (kind, name) (askback_expiry_timestamp_seconds) - time() < 30 * 86400
        labels:
          severity: warning
        annotations:
          summary: "A certificate or credentials expire soon: {{ $labels.name }}, {{ $labels.kind }}"
          description: "The time that is left is {{ $value | humanizeDuration }}. askback list shows the remedy."

      - alert: AskbackReloadFailed
        expr: askback_server_reload_failed == 1
        labels:
          severity: critical
        annotations:
          summary: "The NATS server {{ $labels.instance }} has refused its new configuration"
          description: "Revocations and new certificates are not in force there. Its log has the reason."

      - alert: AskbackTaskRestarts
        expr: sum by (topology, operator, task) (increase(askback_task_starts_total[15m])) > 3
        labels:
          severity: warning
        annotations:
          summary: "Task {{ $labels.task }} of {{ $labels.topology }} restarts again and again"
          description: "It was restarted {{ $value | humanize }} times in 15 minutes. Each restart repeats work."

      - alert: AskbackTuplesLost
        expr: >-
          sum by (topology, operator) (
          increase(askback_task_dropped_tuples_total[15m]) + increase(askback_task_dead_tuples_total[15m]) + increase(askback_task_lost_tuples_total[15m])
          ) > 0
        labels:
          severity: info
        annotations:
          summary: "Operator {{ $labels.operator }} of {{ $labels.topology }} gives up tuples"
          description: "{{ $value | humanize }} tuples were dropped, given to dead letters or lost on the way in 15 minutes, as the program declares."

      - alert: AskbackLateTuplesDropped
        expr: sum by (topology, operator) (increase(askback_task_dropped_late_tuples_total[15m])) > 0
        labels:
          severity: info
        annotations:
          summary: "Operator {{ $labels.operator }} of {{ $labels.topology }} drops late tuples"
          description: "{{ $value | humanize }} tuples came after their window was closed, and were dropped, in 15 minutes. The tab Event time of the web UI shows a bound that catches them."

      - alert: AskbackDeliveriesRefused
        expr: sum by (topology, operator, reason) (increase(askback_task_refused_requests_total{reason!~"anonymous|stray|tls"}[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "Webhook {{ $labels.operator }} of {{ $labels.topology }} refuses deliveries: {{ $labels.reason }}"
          description: "{{ $value | humanize }} requests were refused in 15 minutes, and are lost unless their sender retries. The job's log has the cause."

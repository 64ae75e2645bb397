# For `promtool test rules`: one job in several namespaces, each of which is a cluster.
rule_files: [../../deploy/monitoring/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'otterkeeper_has_leader{job="zk", namespace="healthy"}', values: 1x10 }
      - { series: 'otterkeeper_commit_index{job="zk", namespace="healthy"}', values: 5x10 }
      - { series: 'otterkeeper_applied_index{job="zk", namespace="healthy"}', values: 5x10 }
      - { series: 'otterkeeper_commit_index{job="zk", namespace="lagging"}', values: 90000x10 }
      - { series: 'otterkeeper_applied_index{job="zk", namespace="lagging"}', values: 5x10 }
      - { series: 'otterkeeper_has_leader{job="zk", namespace="leaderless"}', values: 0x10 }
      - { series: 'otterkeeper_has_leader{job="zk", namespace="deleted"}', values: 1 1 stale }
      - { series: 'otterkeeper_has_leader{job="zk", namespace="crashed"}', values: 1 1 stale }
      - { series: 'up{job="zk", namespace="crashed"}', values: 1 1 0x8 }
      - { series: 'up{job="zk", namespace="new", app_kubernetes_io_name="otterkeeper"}', values: 0x10 }
      - { series: 'up{job="unrelated", namespace="healthy"}', values: 0x10 }
    promql_expr_test:
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="OtterkeeperMemberBehind", namespace="lagging"}', value: 1 }
          - { labels: '{alertname="OtterkeeperNotServing", namespace="leaderless"}', value: 1 }
          - { labels: '{alertname="OtterkeeperClusterDown", namespace="deleted"}', value: 1 }
          - { labels: '{alertname="OtterkeeperClusterDown", namespace="crashed"}', value: 1 }
          - { labels: '{alertname="OtterkeeperMemberDown", namespace="crashed"}', value: 1 }
          - { labels: '{alertname="OtterkeeperClusterDown", namespace="new"}', value: 1 }
          - { labels: '{alertname="OtterkeeperMemberDown", namespace="new"}', value: 1 }

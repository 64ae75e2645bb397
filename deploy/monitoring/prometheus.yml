# A Prometheus configuration fragment that scrapes three servers and loads the alerts.
global:
  scrape_interval: 15s
rule_files:
  - alerts.yml
scrape_configs:
  - job_name: otterkeeper
    # With TLS: `scheme: https` and `tls_config`. With the admin-only setting: `authorization` with the token.
    static_configs:
      - targets: ["10.0.0.1:8080", "10.0.0.2:8080", "10.0.0.3:8080"]

# Prometheus configuration for a three-member cluster. Put your members in `targets`.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # Give each cluster its own job, with "metastore" in its name. For etcd's dashboards and alerts, add "etcd" too.
  - job_name: metastore
    static_configs:
      # The addresses of --listen-metrics-urls. Client URLs also work, with their TLS settings.
      - targets: ['10.0.0.1:2381', '10.0.0.2:2381', '10.0.0.3:2381']

# Without an Alertmanager, alerts only show in Prometheus.
# alerting:
#   alertmanagers:
#     - static_configs:
#         - targets: ['localhost:9093']

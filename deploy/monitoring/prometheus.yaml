global:
  scrape_interval: 30s
  evaluation_interval: 30s
rule_files: [rules.yaml]
scrape_configs:
  - job_name: katena
    scheme: https
    params: {troubles: ["true"]}
    authorization: {credentials_file: token}
    tls_config: {ca_file: ca.crt, server_name: kubernetes}
    static_configs:
      - targets: ["127.0.0.1:6443"] # name each node

groups:
  - name: katena
    rules:
      - alert: KatenaNodeDown
        expr: up{job="katena"} == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} does not respond."}
      - alert: KatenaTrouble
        expr: max by (reason) (katena_troubles) > 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.reason }}: see the dashboard for details (katena ui)."}
      - alert: KatenaNothingFinal
        expr: katena_chain_head_height > katena_chain_final_height and changes(katena_chain_final_height[5m]) == 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "No change becomes irreversible on {{ $labels.instance }}: see katena node list."}
      - alert: KatenaDiskFullSoon
        expr: predict_linear(katena_disk_free_bytes[6h], 86400) < 0 and katena_disk_free_bytes / katena_disk_size_bytes < 0.3
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "At this rate the disk of {{ $labels.instance }} will be full within a day."}
      - alert: KatenaClockOff
        expr: max by (peer) (abs(katena_peer_clock_offset_seconds)) > 2
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The clock of {{ $labels.peer }} differs from another node's. At 10 s the nodes disconnect."}
      - alert: KatenaRequestsFail
        expr: |
          sum by (instance) (rate(apiserver_request_total{job="katena", code="5xx"}[5m]))
            / sum by (instance) (rate(apiserver_request_total{job="katena"}[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "More than 5 % of the requests to {{ $labels.instance }} fail."}

# Under steady churn of pods a node's memory levels off. Events live for an hour, so that takes as long. The default
# duration fits the limit of e2e/run, and shows that the growth is bounded; to see it end: CHURN_MINUTES=100 E2E_LIMIT=6600
#
# Tier: release
# Areas: pods
MINUTES=${CHURN_MINUTES:-55}
GROWTH_KIB_PER_HOUR=$((MINUTES > 80 ? 1024 : 6144))

anonymous_kib() {
    local pid
    for pid in $(processes_of "$(node_pid)"); do cat "/proc/$pid/status"; done | awk '/^RssAnon/ { sum += $2 } END { print sum }'
}

# A Job's pods run one after the other, and its controller counts them: nothing but the node is busy.
churn() {
    k create -f - <<'YAML'
apiVersion: batch/v1
kind: CronJob
metadata: {name: churn}
spec:
  schedule: "* * * * *"
  jobTemplate:
    spec:
      completions: 12
      template:
        spec:
          restartPolicy: Never
          containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "2"]}]
YAML
}

# median FIRST COUNT: of the samples from that minute on.
median() { tail -n "+$1" samples | head -n "$2" | sort -n | sed -n "$((($2 + 1) / 2))p"; }

churn
for ((minute = 1; minute <= MINUTES; minute++)); do
    sleep 60
    anonymous_kib >>samples
done
echo "KiB in each minute: $(paste -sd' ' samples)"
last=$(k get cronjob churn -o 'jsonpath={.status.lastSuccessfulTime}')
(($(date +%s) - $(date -d "$last" +%s) < 300)) || fail "the last Job has succeeded at $last"
growth=$((($(median $((MINUTES - 9)) 10) - $(median $((MINUTES - 29)) 10)) * 3))
echo "in the end: $growth KiB an hour"
((growth < GROWTH_KIB_PER_HOUR)) || fail "it grows by $growth KiB an hour"

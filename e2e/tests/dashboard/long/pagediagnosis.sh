# The diagnosis in an alert, and on the dashboard with its undo.
#
# Tier: long
# Areas: dashboard, diagnosis
# Tools: chromium, smtp
# shellcheck disable=SC2016 # the containers expand these
. "$ROOT/e2e/lib/page.sh"
. "$ROOT/e2e/lib/diagnose.sh"
/usr/bin/python3 "$ROOT/e2e/fakes/receiver.py" 19080 19025 &
receiver=$!
trap 'kill $receiver; node_configure' EXIT
node_configure 'alerts: ["http://127.0.0.1:19080/"]'
app '[ -z "$MODE" ] || { echo "invalid mode: $MODE"; exit 1; }'
jane set env deployment/web 'MODE=<img src=x onerror=alert(1)>'

wait_contains 300 "Likely cause: Deployment $NS/web was changed (env)" jq -r .text posts
check_contains "$(jq -r .text posts)" "To undo: $(diagnose -o json | jq -r '.findings[0].change.undo')"
check_contains "$(jq -r '.alerts[].diagnosis.change.user' posts)" jane
check_output_lacks onerror cat posts

browse diagnosis
k rollout status deployment/web --timeout 60s

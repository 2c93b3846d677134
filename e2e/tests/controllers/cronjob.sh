# CronJobs by kubectl: a Job when one is due, and one by hand. The status says when it was due last, so nobody waits.
#
# Tier: full
# Areas: controllers
k create cronjob tidy --image=katena.local/busybox:1 --schedule='0 0 1 1 *' -- echo tidy
check_contains "$(k get cronjob tidy)" "0 0 1 1 *"
k create job now --from=cronjob/tidy
k wait --for=condition=complete job/now --timeout=60s
check_equal "$(k logs job/now)" tidy
k patch cronjob tidy --subresource=status --type=merge -p '{"status":{"lastScheduleTime":"2020-06-01T00:00:00Z"}}'
scheduled() { k get jobs -o name | grep -c '/tidy-'; }
wait_equal 30 1 scheduled
k wait --for=condition=complete "$(k get jobs -o name | grep /tidy-)" --timeout=60s
wait_equal 30 "" k get cronjob tidy -o 'jsonpath={.status.active}'
wait_contains 30 "SuccessfulCreate" k describe cronjob tidy
k delete cronjob tidy
wait_equal 30 "" k get jobs -o name

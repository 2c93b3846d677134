# Jobs by kubectl and Helm: pods run to their end, one for each index; failures are told; a hook is waited for.
#
# Tier: full
# Areas: controllers
# Variants: agent
k create job hello --image=katena.local/busybox:1 -- echo hello
k wait --for=condition=complete job/hello --timeout=60s
check_equal "$(k logs job/hello)" hello
check_contains "$(k get job hello)" "Complete   1/1"

k apply -f - <<'YAML'
apiVersion: batch/v1
kind: Job
metadata: {name: parts}
spec:
  completions: 3
  parallelism: 3
  completionMode: Indexed
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: part
          image: katena.local/busybox:1
          command: [sh, -c, 'echo "$JOB_COMPLETION_INDEX $(hostname)"']
---
apiVersion: batch/v1
kind: Job
metadata: {name: broken}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers: [{name: c, image: "katena.local/busybox:1", command: ["false"]}]
YAML
k wait --for=condition=complete job/parts --timeout=60s
check_equal "$(k get job parts -o 'jsonpath={.status.completedIndexes}')" 0-2
check_equal "$(k logs -l job-name=parts --tail=-1 | sort)" "$(printf '%s\n' '0 parts-0' '1 parts-1' '2 parts-2')"
k wait --for=condition=failed job/broken --timeout=60s
check_contains "$(k describe job broken)" "BackoffLimitExceeded"

# A pod that is ended with its Job: the finalizer holds neither up.
k create job long --image=katena.local/busybox:1 -- sleep 1000
wait_equal 60 1 k get job long -o 'jsonpath={.status.ready}'
k delete job long --timeout=60s
wait_equal 60 "" k get pods -l job-name=long -o name

mkdir -p hooked/templates
printf 'apiVersion: v2\nname: hooked\nversion: 1.0.0\n' >hooked/Chart.yaml
cat >hooked/templates/job.yaml <<'YAML'
apiVersion: batch/v1
kind: Job
metadata: {name: before, annotations: {"helm.sh/hook": pre-install}}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: c, image: "katena.local/busybox:1", command: ["true"]}]
YAML
export HELM_CACHE_HOME=$TEST_DIR/h HELM_CONFIG_HOME=$TEST_DIR/h HELM_DATA_HOME=$TEST_DIR/h
"$HELM" -n "$NS" install hooked ./hooked --timeout 60s
check_equal "$(k get job before -o 'jsonpath={.status.succeeded}')" 1

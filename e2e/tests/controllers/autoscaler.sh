# A HorizontalPodAutoscaler scales by what real containers use, and is one object in both versions.
#
# Tier: full
# Areas: controllers
# Variants: agent
k create deployment web --image=katena.local/busybox:1 -- sh -c 'trap exit TERM; sleep 300 & wait'
k rollout status deployment/web --timeout=60s
k apply -f - <<EOF
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  maxReplicas: 2
  behavior: {scaleDown: {stabilizationWindowSeconds: 0}}
  metrics: [{type: Resource, resource: {name: memory, target: {type: AverageValue, averageValue: 1Ki}}}]
EOF
wait_equal 60 2 k get deployment web -o 'jsonpath={.spec.replicas}'
k wait --for=condition=ScalingLimited hpa/web --timeout=60s
check_contains "$(k get hpa web)" "i/1Ki"

v1=horizontalpodautoscalers.v1.autoscaling
spec=$(k get hpa web -o 'jsonpath={.spec}')
check_contains "$(k get "$v1" web -o yaml)" '"targetAverageValue":"1Ki"'
k label "$v1" web by=v1
check_equal "$(k get hpa web -o 'jsonpath={.spec}')" "$spec"

k autoscale deployment web --name second --max 5
wait_equal 60 AmbiguousSelector k get hpa second -o 'jsonpath={.status.conditions[1].reason}'
check_equal "$(k get "$v1" second -o 'jsonpath={.spec.targetCPUUtilizationPercentage}')" 80

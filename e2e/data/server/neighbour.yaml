# It looks at what the pod "labelled" has written. Its second container has that pod's level, as its own option.
apiVersion: v1
kind: Pod
metadata: {name: neighbour}
spec:
  terminationGracePeriodSeconds: 1
  securityContext: {seLinuxOptions: {level: "s0:c3,c4"}}
  volumes: [{name: v, persistentVolumeClaim: {claimName: claim, readOnly: true}}]
  initContainers:
  - name: a
    image: katena.local/nginx:1
    volumeMounts: [{name: v, mountPath: /v}]
    command: &look
    - sh
    - -c
    - |
      echo $(tr -d '\0' </proc/self/attr/current | cut -d : -f 3-)
      if cat /v/text >/dev/null 2>&1; then echo read; else echo refused; fi
      [ -z "$0" ] || { echo end; exec sleep 86400; }
    args: [""]
  containers:
  - name: b
    image: katena.local/nginx:1
    securityContext: {seLinuxOptions: {level: "s0:c1,c2"}}
    volumeMounts: [{name: v, mountPath: /v}]
    command: *look
    args: [last]

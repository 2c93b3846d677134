# Parts of volumes: made when missing, files and directories, links within the volume; and no way out of it.
#
# Tier: full
# Areas: volumes, pods
# Variants: agent
k create configmap conf --from-literal=one=1 --from-literal=two=2
cat >pod.yaml <<'Y'
apiVersion: v1
kind: Pod
metadata: {name: parts}
spec:
  terminationGracePeriodSeconds: 0
  securityContext: {fsGroup: 123}
  initContainers:
    - name: links
      image: katena.local/busybox:1
      command: [sh, -c, "mkdir /data/real; echo found >/data/real/file; ln -s real /data/link; ln -s / /data/out; ln -s ../../../.. /data/up"]
      volumeMounts: [{name: data, mountPath: /data}]
  containers:
    - name: good
      image: katena.local/busybox:1
      command: [sh, -c, 'touch /new/x; while [ ! -e /data/stop ]; do sleep 0.1; done; rm /data/stop']
      env: [{name: WHO, value: me}]
      volumeMounts:
        - {name: data, mountPath: /data}
        - {name: data, mountPath: /new, subPath: new/deep}
        - {name: data, mountPath: /mine, subPathExpr: $(WHO)/logs}
        - {name: data, mountPath: /linked, subPath: link}
        - {name: data, mountPath: /file, subPath: link/file}
        - {name: memory, mountPath: /memory}
        - {name: memory, mountPath: /part, subPath: part}
        - {name: conf, mountPath: /etc/one, subPath: one}
    - {name: out, image: "katena.local/busybox:1", command: [ls, /x], volumeMounts: [{name: data, mountPath: /x, subPath: out/etc}]}
    - {name: up, image: "katena.local/busybox:1", command: [ls, /x], volumeMounts: [{name: data, mountPath: /x, subPath: up}]}
  volumes: [{name: data, emptyDir: {}}, {name: memory, emptyDir: {medium: Memory}}, {name: conf, configMap: {name: conf}}]
Y
k apply -f pod.yaml
reason() {
    k get pod parts -o "jsonpath={.status.containerStatuses[?(@.name==\"$1\")].state.waiting.reason}"
}
wait_equal 30 CreateContainerConfigError reason out
wait_equal 30 CreateContainerConfigError reason up
wait_contains 30 'Error: subPath "out/etc" leads out of the volume' k events --for pod/parts
seen() { k exec parts -c good -- sh -c 'ls /data/new/deep /data/me; cat /linked/file /file /etc/one'; }
wanted="/data/me:
logs

/data/new/deep:
x
found
found
1"
wait_equal 30 "$wanted" seen
check_equal "$(k exec parts -c good -- stat -c %g /new/x)" 123
check_equal "$(k exec parts -c good -- stat -c %a /data /new /memory /part | xargs)" "2777 2777 3777 3777"
# The same again for the next run of the container.
k exec parts -c good -- sh -c 'rm /new/x; touch /data/stop'
wait_equal 30 1 k get pod parts -o 'jsonpath={.status.containerStatuses[?(@.name=="good")].restartCount}'
wait_equal 30 "$wanted" seen
k delete pod parts
wait_for 20 sh -c "! grep -q volume-subpaths /proc/self/mountinfo"

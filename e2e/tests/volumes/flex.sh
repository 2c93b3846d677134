# FlexVolume: a driver that mounts a folder of the host, in a pod and behind a claim.
#
# Tier: full
# Areas: volumes
# Variants: agent
drivers=$DATA_DIR/kubelet/volumeplugins
mkdir -p "$drivers"/example.com~{folder,disk} folder
trap 'rm -r "$drivers"' EXIT
install /dev/stdin "$drivers/example.com~folder/folder" <<END
#!/bin/sh
case \$1 in
init) echo '{"status": "Success", "capabilities": {"attach": false}}'; exit ;;
mount) echo "\$3" >"$PWD/\${2##*/}.json"; mount --bind "\$(echo "\$3" | jq -r .folder)" "\$2" ;;
unmount) umount "\$2" && echo "\${2##*/}" >>"$PWD/unmounted" ;;
esac && echo '{"Status": "Success"}' || { echo '{"status": "Failure", "message": "no such folder"}'; exit 1; }
END
install /dev/stdin "$drivers/example.com~disk/disk" <<<$'#!/bin/sh\necho \'{"status": "Success"}\''

# pod NAME SOURCE: its volume has its name.
pod() {
    k create -f - <<END
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  restartPolicy: Never
  securityContext: {runAsUser: 5, fsGroup: 77}
  volumes: [{name: $1, $2}]
  containers:
  - {name: c, image: "katena.local/busybox:1", volumeMounts: [{name: $1, mountPath: /v}], command: [sh, -c, 'echo $1 >>/v/text; cat /v/text']}
END
}
told() { k get events --field-selector "involvedObject.name=$1,reason=FailedMount" -o jsonpath='{.items[*].message}' | grep "$2"; }

k create secret generic login --type example.com/folder --from-literal password=sesame
k create secret generic other --from-literal password=private
pod inline "flexVolume: {driver: example.com/folder, secretRef: {name: login}, options: {folder: $PWD/folder}}"
pod absent "flexVolume: {driver: example.com/none}"
pod attaching "flexVolume: {driver: example.com/disk}"
pod failing "flexVolume: {driver: example.com/folder, options: {folder: $PWD/none}}"
pod prying "flexVolume: {driver: example.com/folder, secretRef: {name: other}}"
wait_equal 60 inline cat unmounted
check_equal "$(stat -c %g folder/text)" 77
check_equal "$(jq -r '[.["kubernetes.io/" + ("pod.name", "readwrite", "mounterArgs.FsGroup", "secret/password")]] | join(" ")' inline.json)" \
    "inline rw 77 $(printf sesame | base64)"

k create -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata: {name: $NS}
spec: {capacity: {storage: 1Mi}, accessModes: [ReadOnlyMany], flexVolume: {driver: example.com/folder, options: {folder: $PWD/folder}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: claim}
spec: {storageClassName: "", volumeName: $NS, accessModes: [ReadOnlyMany], resources: {requests: {storage: 1Mi}}}
END
pod claimed "persistentVolumeClaim: {claimName: claim, readOnly: true}"
wait_for 60 grep claimed unmounted
check_equal "$(k logs claimed | grep -v Read-only)" inline
check_equal "$(jq -r '.["kubernetes.io/readwrite"]' claimed.json)" ro

wait_for 60 told absent "install it as /usr/libexec/kubernetes/kubelet-plugins/volume/exec/example.com~none/none"
wait_for 60 told attaching "attaches its volumes"
wait_for 60 told failing "mount: Failure no such folder"
wait_for 60 told prying "must have the type example.com/folder"
k delete pod,pvc --all --timeout 60s
k delete pv "$NS"
check_equal "$(cat folder/text)" inline

# An operator that knows nothing of katena, made with kopf: finalizers, status, children, and a definition that
# changes and goes under it.
#
# Tier: release
# Areas: api
# Tools: kopf
define() {
    k apply -f - <<YAML
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: greetings.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: greetings, kind: Greeting}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec: {type: object, properties: {text: {type: string, maxLength: $1}}}
          status: {type: object, x-kubernetes-preserve-unknown-fields: true}
YAML
}
cat >greeter.py <<'PYTHON'
import json, os, subprocess
import kopf

@kopf.on.create("greetings")
@kopf.on.update("greetings")
def greet(name, spec, **_):
    child = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": dict(spec)}
    kopf.adopt(child)
    subprocess.run([os.environ["KUBECTL"], "apply", "-f", "-"], input=json.dumps(child), text=True, check=True)
    return spec["text"]

@kopf.on.delete("greetings")
def leave(name, **_):
    open("left-" + name, "w").close()
PYTHON
KUBECTL=$KUBECTL "$TOOLS/kopf/bin/kopf" run --standalone --namespace "$NS" greeter.py &
operator=$!
trap 'kill $operator || true' EXIT # kopf may end by itself, at the 404 for a definition that has gone

define 5
k create -f - <<<'{"apiVersion": "example.com/v1", "kind": "Greeting", "metadata": {"name": "g"}, "spec": {"text": "hello"}}'
wait_equal 90 hello k get greeting g -o 'jsonpath={.status.greet}'

define 20
k patch greeting g --type=merge -p '{"spec": {"text": "good morning"}}'
wait_equal 60 "good morning" k get configmap g -o 'jsonpath={.data.text}'

k delete crd greetings.example.com --timeout=60s
[ -e left-g ] || fail "the object went before its operator had let it go"
k wait --for=delete configmap/g --timeout=60s

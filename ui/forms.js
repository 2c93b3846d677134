// The short forms of the screen "Create": their fields, and the objects that they make of the values. Pure.
// A field with `needs` is offered only to users who may create that kind. Its other members are attributes of the input.

const NAME = {name: 'name', label: 'Name', required: true};
const IMAGE = {name: 'image', label: 'Image', required: true, placeholder: 'nginx:1.27'};
const COMMAND = {name: 'command', label: 'Command', hint: 'Optional. It runs with sh -c.'};
const ENV = {name: 'env', label: 'Environment variables', rows: 3, hint: 'Optional. One NAME=value on each line.'};
const DATA = {name: 'data', label: 'Data', rows: 6, hint: 'One key=value on each line.'};

function pairs(text = '') {
  const found = new Map();
  for (const [index, line] of text.split('\n').entries()) {
    if (!line.trim()) continue;
    const [, key, value] = line.match(/^\s*([^=\s]+)=(.*)$/s) ?? [];
    if (!key) throw new Error(`Line ${index + 1} does not have the form key=value.`);
    if (found.has(key)) throw new Error(`Line ${index + 1} repeats the key ${key}.`);
    found.set(key, value);
  }
  return [...found];
}

const object = (apiVersion, kind, {name, namespace}, rest) => ({apiVersion, kind, metadata: {name, namespace}, ...rest});

const container = ({name, image, command, env, port}) => ({
  name: name.replaceAll('.', '-'),
  image,
  command: command && ['sh', '-c', command],
  env: env && pairs(env).map(([name, value]) => ({name, value})),
  ports: port && [{containerPort: Number(port)}],
});

function application(values) {
  const {name, replicas, port, host} = values;
  if (host && !port) throw new Error('A host name needs a port to send its requests to.');
  const labels = {app: name};
  const template = {metadata: {labels}, spec: {containers: [container(values)]}};
  const paths = [{path: '/', pathType: 'Prefix', backend: {service: {name, port: {number: Number(port)}}}}];
  return [
    object('apps/v1', 'Deployment', values, {spec: {replicas: Number(replicas), selector: {matchLabels: labels}, template}}),
    port && object('v1', 'Service', values, {spec: {selector: labels, ports: [{port: Number(port)}]}}),
    host && object('networking.k8s.io/v1', 'Ingress', values, {spec: {rules: [{host, http: {paths}}]}}),
  ].filter(Boolean);
}

const cronJob = values => [object('batch/v1', 'CronJob', values, {spec: {
  schedule: values.schedule,
  jobTemplate: {spec: {template: {spec: {restartPolicy: 'OnFailure', containers: [container(values)]}}}},
}})];

const claim = values => [object('v1', 'PersistentVolumeClaim', values, {spec: {
  accessModes: ['ReadWriteOnce'], storageClassName: values.storageClass, resources: {requests: {storage: values.size}},
}})];

export const FORMS = [
  {id: 'deployments.apps', title: 'Application', objects: application, fields: [
    NAME, IMAGE,
    {name: 'replicas', label: 'Replicas', type: 'number', min: 0, required: true, initial: '1'},
    {name: 'port', label: 'Port', type: 'number', min: 1, max: 65535, needs: 'services', hint: 'Optional. Creates a Service.'},
    {name: 'host', label: 'Host name', needs: 'ingresses.networking.k8s.io', hint: 'Optional. Creates an Ingress.'},
    COMMAND, ENV,
  ]},
  {id: 'cronjobs.batch', title: 'CronJob', objects: cronJob, fields: [
    NAME, IMAGE,
    {name: 'schedule', label: 'Schedule', required: true, placeholder: '0 3 * * *', hint: 'Minute, hour, day, month, weekday.'},
    COMMAND, ENV,
  ]},
  {id: 'configmaps', title: 'ConfigMap', fields: [NAME, DATA],
    objects: values => [object('v1', 'ConfigMap', values, {data: Object.fromEntries(pairs(values.data))})]},
  {id: 'secrets', title: 'Secret', fields: [NAME, DATA],
    objects: values => [object('v1', 'Secret', values, {stringData: Object.fromEntries(pairs(values.data))})]},
  {id: 'persistentvolumeclaims', title: 'Volume claim', objects: claim, fields: [
    NAME,
    {name: 'size', label: 'Size', required: true, initial: '1Gi'},
    {name: 'storageClass', label: 'Storage class', hint: 'Optional. The class "kept" replicates the volume.'},
  ]},
  {id: 'namespaces', title: 'Namespace', fields: [NAME], objects: ({name}) => [object('v1', 'Namespace', {name})]},
];

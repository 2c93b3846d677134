// The containers and volumes of a pod, or of a template for pods.
import {ago, facts, h, section, state} from '../parts.js';
import {chips, labelChips, lines, link, tableSection} from './common.js';

const configMap = (namespace, name) => link('configmaps', namespace, name, `ConfigMap ${name}`);
const secret = (namespace, name) => link('secrets', namespace, name, `Secret ${name}`);
const exit = ({reason, exitCode, finishedAt}) => [`${reason ?? 'Ended'}, exit code ${exitCode}`, finishedAt && ', ', ago(finishedAt)];
const shellWords = words => words.map(word => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)).join(' ');

function probe({httpGet, tcpSocket, grpc, exec, periodSeconds} = {}) {
  const check = httpGet ? `GET :${httpGet.port}${httpGet.path ?? ''}`
    : tcpSocket ? `TCP :${tcpSocket.port}` : grpc ? `gRPC :${grpc.port}` : shellWords(exec?.command ?? []);
  return check && [h('code', null, check), ` every ${periodSeconds} s`];
}

function environment(namespace, {env = [], envFrom = []}) {
  const origin = (map, hidden) => configMap(namespace, map?.name) ?? secret(namespace, hidden?.name);
  const source = ({configMapKeyRef, secretKeyRef, fieldRef, resourceFieldRef, fileKeyRef}) =>
    origin(configMapKeyRef, secretKeyRef) ?? fieldRef?.fieldPath ?? resourceFieldRef?.resource ?? fileKeyRef?.path;
  return lines([
    ...envFrom.map(({configMapRef, secretRef}) => ['All of ', origin(configMapRef, secretRef)]),
    ...env.map(({name, value = '', valueFrom}) =>
      (valueFrom ? [h('code', null, name), ' from ', source(valueFrom)] : h('code', null, `${name}=${value}`))),
  ]);
}

function containerState({state: {running, waiting, terminated} = {}, ready}) {
  if (running) return ready ? state('Running') : state('Running, not ready', 'warn');
  return state((waiting ?? terminated)?.reason ?? 'Unknown');
}

function container(namespace, spec, role, status) {
  const command = shellWords([...(spec.command ?? []), ...(spec.args ?? [])]);
  const ended = status?.state?.terminated ?? status?.lastState?.terminated;
  return h('li', {key: spec.name},
    h('div.spread', null, h('h3', null, spec.name, role && h('span.chip.muted', null, role)), status && containerState(status)),
    h('p.muted', null, (status?.state?.waiting ?? status?.state?.terminated)?.message),
    facts({
      Image: spec.image,
      Restarts: status?.restartCount,
      'Last exit': ended && exit(ended),
      Ports: chips(spec.ports?.map(({name, containerPort, protocol}) => `${name ? `${name} ` : ''}${containerPort}/${protocol}`)),
      Requests: labelChips(spec.resources?.requests),
      Limits: labelChips(spec.resources?.limits),
      'Startup probe': probe(spec.startupProbe),
      'Readiness probe': probe(spec.readinessProbe),
      'Liveness probe': probe(spec.livenessProbe),
      Command: command && h('code', null, command),
      Environment: environment(namespace, spec),
    }));
}

function volumeSource(namespace, {name, ...source}) {
  const claim = source.persistentVolumeClaim?.claimName;
  const [type, details] = Object.entries(source)[0] ?? [];
  return link('persistentvolumeclaims', namespace, claim, `Volume claim ${claim}`) ?? configMap(namespace, source.configMap?.name) ??
    secret(namespace, source.secret?.secretName) ?? [type, ' ', details?.path ?? details?.driver ?? details?.reference];
}

export function podSections(namespace, {initContainers = [], containers = [], ephemeralContainers = [], volumes} = {}, status = {}) {
  const all = [...initContainers, ...containers, ...ephemeralContainers];
  const statuses = [status.initContainerStatuses, status.containerStatuses, status.ephemeralContainerStatuses].flat();
  const roleOf = spec =>
    (initContainers.includes(spec) ? (spec.restartPolicy === 'Always' ? 'sidecar' : 'init') : ephemeralContainers.includes(spec) && 'ephemeral');
  const mountsOf = volume => new Set(all.flatMap(spec => spec.volumeMounts ?? []).filter(({name}) => name === volume.name)
    .map(({mountPath, readOnly}) => (readOnly ? `${mountPath} (read-only)` : mountPath)));
  return [
    section('Containers', h('ul.rows', null, all.map(spec =>
      container(namespace, spec, roleOf(spec), statuses.find(found => found?.name === spec.name))))),
    tableSection('Volumes', ['Name', 'Source', 'Mounted at'],
      volumes?.map(volume => [volume.name, volumeSource(namespace, volume), lines([...mountsOf(volume)])])),
  ];
}

// Which series and which changes belong to a screen or an object, and whether the user may see them.
import {may} from './api.js';

const WORKLOADS = ['deployments.apps', 'statefulsets.apps', 'daemonsets.apps', 'replicasets.apps', 'replicationcontrollers', 'jobs.batch', 'cronjobs.batch'];
const OBJECTS_MAX = 30; // in a URL
const REFERENCES = {
  configMap: 'configmaps', configMapRef: 'configmaps', configMapKeyRef: 'configmaps',
  secret: 'secrets', secretRef: 'secrets', secretKeyRef: 'secrets', persistentVolumeClaim: 'persistentvolumeclaims',
};

const referencesIn = value => (!value || typeof value !== 'object' ? [] : Object.entries(value).flatMap(([key, part]) =>
  (Object.hasOwn(REFERENCES, key) ? `${REFERENCES[key]}/${part?.name ?? part?.secretName ?? part?.claimName}` : referencesIn(part))));

// A ReplicaSet is named after its Deployment and the hash of its pods.
const ownersOf = ({ownerReferences = [], labels}) => ownerReferences.map(({kind, name}) => {
  const suffix = `-${labels?.['pod-template-hash']}`;
  return kind === 'ReplicaSet' && name.endsWith(suffix) ? `deployments/${name.slice(0, -suffix.length)}` : `${kind.toLowerCase()}s/${name}`;
});

// {params: for /usage, objects: for /marks}, or null for a kind without graphs. Without an object: a namespace or the cluster.
export function scopeOf({kind, namespace, name, object}) {
  if (!object) return {params: namespace ? {of: 'sum', namespace} : {of: 'nodes'}};
  if (kind.id === 'nodes') return {params: {of: 'nodes', node: name}};
  if (kind.id === 'namespaces') return {params: {of: 'sum', namespace: name}};
  if (kind.id !== 'pods' && !WORKLOADS.includes(kind.id)) return null;
  const related = new Set([`${kind.resource}/${name}`, ...ownersOf(object.metadata), ...referencesIn(object.spec)]);
  const selector = kind.id === 'pods' ? {pod: name, node: object.spec.nodeName} : {owner: `${kind.kind}/${name}`};
  return {params: {of: 'sum', namespace, ...selector}, objects: [...related].slice(0, OBJECTS_MAX).join()};
}

export function mayMeasure({of, namespace, node, pod}) {
  const kind = {group: 'metrics.k8s.io', resource: of === 'nodes' ? 'nodes' : 'pods', namespaced: of !== 'nodes'};
  return may(node || pod ? 'get' : 'list', kind, namespace, pod ?? node);
}

export function hasGraphs(subject) {
  const scope = scopeOf(subject);
  return scope && mayMeasure(scope.params);
}

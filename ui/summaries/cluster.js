// Summaries of nodes, namespaces, their limits, and definitions of custom resources.
import {h, live, state} from '../parts.js';
import {bytes, chips, lines, listSection, meter, quantity, related, tableSection, yesNo} from './common.js';

const cores = count => String(Number(count.toFixed(3)));
const RESOURCES = [['cpu', 'CPU cores', cores], ['memory', 'Memory', bytes], ['ephemeral-storage', 'Disk', bytes], ['pods', 'Pods', String]];

// As the scheduler counts: init containers run one at a time, beside the sidecars that have started before them.
function requestOf({spec}, resource) {
  if (resource === 'pods') return 1;
  const own = holder => quantity(holder.resources?.requests?.[resource]);
  let sidecars = 0, peak = 0;
  for (const container of spec.initContainers ?? []) {
    peak = Math.max(peak, sidecars + own(container));
    if (container.restartPolicy === 'Always') sidecars += own(container);
  }
  const running = spec.containers.reduce((sum, container) => sum + own(container), sidecars);
  return (own(spec) || Math.max(peak, running)) + quantity(spec.overhead?.[resource]);
}

function allocation({allocatable = {}}, pods) {
  const active = pods.filter(pod => !['Succeeded', 'Failed'].includes(pod.status.phase));
  return tableSection('Allocation', ['Resource', 'Requested', 'Allocatable', 'Share'],
    RESOURCES.filter(([resource]) => allocatable[resource]).map(([resource, title, format]) => {
      const requested = active.reduce((sum, pod) => sum + requestOf(pod, resource), 0);
      const all = quantity(allocatable[resource]);
      return [title, format(requested), format(all), meter(requested, all)];
    }));
}

function node({spec, status}, {pods}) {
  const {nodeInfo: info = {}, capacity = {}} = status;
  const ready = status.conditions?.some(condition => condition.type === 'Ready' && condition.status === 'True');
  return {
    facts: {
      Status: lines([state(ready ? 'Ready' : 'NotReady'), spec.unschedulable && state('Cordoned', 'warn')]),
      Address: lines(status.addresses?.filter(({type}) => type !== 'Hostname').map(({address}) => address)),
      ...Object.fromEntries(RESOURCES.filter(([resource]) => capacity[resource] && resource !== 'pods')
        .map(([resource, title, format]) => [title, format(quantity(capacity[resource]))])),
      Version: info.kubeletVersion,
      Runtime: info.containerRuntimeVersion,
      System: [info.osImage, info.architecture].filter(Boolean).join(', '),
      Kernel: info.kernelVersion,
      'Pod network': lines(spec.podCIDRs),
      Taints: chips(spec.taints?.map(({key, value, effect}) => `${key}${value ? `=${value}` : ''}:${effect}`)),
    },
    abovePods: pods && live(pods, all => allocation(status, all)),
  };
}

const quotaSection = ({metadata, spec, status}) => tableSection(`Quota ${metadata.name}`, ['Resource', 'Used', 'Limit', 'Share'],
  Object.entries(spec?.hard ?? {}).map(([resource, limit]) => {
    const used = status?.used?.[resource];
    return [resource, used, limit, meter(quantity(used), quantity(limit))];
  }));

const namespace = ({metadata: {name}, status}) => ({
  facts: {Phase: state(status.phase)},
  sections: [
    related('resourcequotas', {namespace: name}, quotas => quotas.map(quotaSection)),
    listSection('Pods', 'pods', {namespace: name}),
    listSection('Services', 'services', {namespace: name}),
    listSection('Volume claims', 'persistentvolumeclaims', {namespace: name}),
  ],
});

const limitRange = ({spec}) => ({
  sections: tableSection('Limits', ['Resource', 'Minimum', 'Maximum', 'Default request', 'Default limit', 'Maximum ratio'],
    spec.limits?.flatMap(limit => {
      const columns = [limit.min, limit.max, limit.defaultRequest, limit.default, limit.maxLimitRequestRatio];
      return Object.keys(Object.assign({}, ...columns)).map(name => [`${limit.type} ${name}`, ...columns.map(column => column?.[name])]);
    })),
});

const definition = ({metadata, spec}) => ({
  facts: {Kind: h('a', {href: `#/${metadata.name}`}, spec.names.kind), Group: spec.group, Scope: spec.scope, 'Short names': chips(spec.names.shortNames)},
  sections: tableSection('Versions', ['Version', 'Served', 'Stored'], spec.versions.map(({name, served, storage}) => [name, yesNo(served), yesNo(storage)])),
});

export const CLUSTER = {
  nodes: node,
  namespaces: namespace,
  resourcequotas: quota => ({facts: {Scopes: chips(quota.spec.scopes)}, sections: quotaSection(quota)}),
  limitranges: limitRange,
  'customresourcedefinitions.apiextensions.k8s.io': definition,
};

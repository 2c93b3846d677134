// Summaries of pods, their controllers, autoscalers and disruption budgets.
import {ago, h, linkTo, state} from '../parts.js';
import {labelSelector} from '../selectors.js';
import {chips, labelChips, lines, link, listSection, outOf, related, tableSection} from './common.js';
import {podSections} from './containers.js';

const ownedBy = ({uid}) => ({metadata}) => metadata.ownerReferences?.some(owner => owner.uid === uid);
const ready = (part = 0, all = 0) => state(outOf(part, all), !all ? 'plain' : part >= all ? 'good' : part ? 'warn' : 'bad');
const images = template => template?.spec.containers.map(container => container.image);

const pod = ({metadata: {namespace}, spec, status}) => ({
  facts: {
    Phase: state(status.phase),
    Reason: status.message ?? status.reason,
    Ready: status.phase === 'Running' && ready(status.containerStatuses?.filter(container => container.ready).length, spec.containers.length),
    Node: link('nodes', '', spec.nodeName),
    Address: lines(status.podIPs?.map(({ip}) => ip)),
    'Service account': link('serviceaccounts', namespace, spec.serviceAccountName),
    'QoS class': status.qosClass,
    'Priority class': spec.priorityClassName,
    'Node selector': labelChips(spec.nodeSelector),
  },
  sections: podSections(namespace, spec, status),
});

function scaleToZero({annotations = {}}, {conditions}) {
  const condition = conditions?.find(({type}) => type === 'Asleep');
  const blocked = condition && !['Active', 'FallingAsleep', 'Idle'].includes(condition.reason);
  return condition && {
    ...(condition.status === 'True' && {Ready: state('Asleep'), 'Fell asleep': ago(condition.lastTransitionTime)}),
    'Sleeps when idle for': annotations['katena.io/idle-after'],
    'Wakes by': annotations['katena.io/idle-mode'] === 'Memory' ? 'restoring its memory' : 'starting new pods',
    'Stays awake because': blocked && condition.message,
  };
}

const controller = ({metadata, spec, status}, facts, ...sections) => ({
  facts: {
    Ready: spec.replicas !== undefined && ready(status.readyReplicas, spec.replicas),
    'Up to date': status.updatedReplicas ?? status.updatedNumberScheduled,
    ...scaleToZero(metadata, status),
    ...facts,
    Strategy: (spec.strategy ?? spec.updateStrategy)?.type,
    Images: chips(images(spec.template)),
    'Node selector': labelChips(spec.template?.spec.nodeSelector),
  },
  sections: [podSections(metadata.namespace, spec.template?.spec), sections],
});

function revisions({metadata, spec}) {
  const revision = set => set.metadata.annotations?.['deployment.kubernetes.io/revision'];
  return related('replicasets.apps', {namespace: metadata.namespace, labels: labelSelector(spec.selector)}, sets =>
    tableSection('Revisions', ['ReplicaSet', 'Revision', 'Ready', 'Images', 'Created'],
      sets.filter(ownedBy(metadata)).sort((a, b) => revision(b) - revision(a)).map(set => [
        link('replicasets.apps', metadata.namespace, set.metadata.name), revision(set), outOf(set.status?.readyReplicas, set.spec.replicas),
        lines(images(set.spec.template)), ago(set.metadata.creationTimestamp),
      ])));
}

const statefulSet = object => controller(object, {Service: link('services', object.metadata.namespace, object.spec.serviceName)},
  tableSection('Volume claim templates', ['Name', 'Size', 'Storage class'], object.spec.volumeClaimTemplates?.map(({metadata, spec}) =>
    [metadata?.name, spec?.resources?.requests?.storage, spec?.storageClassName ?? '(default)'])));

function job(object) {
  const {spec, status} = object;
  const holds = type => status.conditions?.some(condition => condition.type === type && condition.status === 'True');
  return controller(object, {
    Status: state(['Failed', 'Complete', 'Suspended'].find(holds) ?? (status.active ? 'Running' : 'Pending')),
    Completions: outOf(status.succeeded, spec.completions ?? 1),
    Failures: status.failed,
    Parallelism: spec.parallelism,
    'Retry limit': spec.backoffLimit,
    Started: ago(status.startTime),
    Duration: status.completionTime && `${(new Date(status.completionTime) - new Date(status.startTime)) / 1000} s`,
  });
}

const cronJob = ({metadata, spec, status}) => ({
  facts: {
    Schedule: h('code', null, spec.schedule),
    'Time zone': spec.timeZone,
    Suspended: spec.suspend ? state('Yes', 'warn') : 'No',
    'Concurrent runs': spec.concurrencyPolicy,
    'Last scheduled': ago(status.lastScheduleTime) ?? 'Never',
    'Last success': ago(status.lastSuccessfulTime),
  },
  sections: [
    listSection('Jobs', 'jobs.batch', {namespace: metadata.namespace, only: ownedBy(metadata)}),
    podSections(metadata.namespace, spec.jobTemplate.spec.template.spec),
  ],
});

function autoscaler({metadata: {namespace}, spec, status}) {
  const source = metric => metric?.resource ?? metric?.containerResource ?? metric?.pods ?? metric?.object ?? metric?.external ?? {};
  const amount = ({averageUtilization: percent, averageValue, value} = {}) => (percent >= 0 ? `${percent}%` : averageValue ?? value ?? 'unknown');
  return {
    facts: {
      Target: linkTo({...spec.scaleTargetRef, namespace}),
      Replicas: outOf(status.currentReplicas, status.desiredReplicas),
      Range: `${spec.minReplicas} to ${spec.maxReplicas}`,
      'Last scaled': ago(status.lastScaleTime),
    },
    sections: tableSection('Metrics', ['Metric', 'Current', 'Target'], spec.metrics?.map(source).map(({name, metric, target}, index) =>
      [name ?? metric?.name, amount(source(status.currentMetrics?.[index]).current), amount(target)])),
  };
}

const budget = ({metadata: {namespace}, spec, status}) => ({
  facts: {
    'Minimum available': spec.minAvailable,
    'Maximum unavailable': spec.maxUnavailable,
    Healthy: outOf(status.currentHealthy, status.expectedPods),
    'Disruptions allowed': status.disruptionsAllowed,
    Selector: labelSelector(spec.selector),
  },
  sections: spec.selector && listSection('Pods', 'pods', {namespace, labels: labelSelector(spec.selector)}),
});

export const WORKLOADS = {
  pods: pod,
  'deployments.apps': object => controller(object, {Paused: object.spec.paused && state('Yes', 'warn')}, revisions(object)),
  'statefulsets.apps': statefulSet,
  'daemonsets.apps': object => controller(object, {Ready: ready(object.status.numberReady, object.status.desiredNumberScheduled)}),
  'replicasets.apps': object => controller(object),
  replicationcontrollers: object => controller(object),
  'jobs.batch': job,
  'cronjobs.batch': cronJob,
  'horizontalpodautoscalers.autoscaling': autoscaler,
  'poddisruptionbudgets.policy': budget,
};

// The summary of an object.
import {kinds, may} from './api.js';
import {Rows, events} from './list.js';
import {ago, h, linkTo, panels, section, state, table} from './parts.js';
import {PANELS} from './screens.js';

// What a custom resource has may be of any shape.
const listed = value => (Array.isArray(value) ? value.filter(Boolean) : []);

function facts({metadata, spec, status}) {
  const chips = texts => texts.length > 0 && texts.map(text => h('span.chip', null, text));
  const all = {
    Phase: metadata.deletionTimestamp ? state('Terminating') : typeof status?.phase === 'string' && state(status.phase),
    Ready: spec?.template && Number.isInteger(spec.replicas) && [status?.readyReplicas ?? 0, ' of ', spec.replicas],
    Node: typeof spec?.nodeName === 'string' && linkTo({kind: 'Node', name: spec.nodeName}, spec.nodeName),
    Address: status?.podIP ?? spec?.clusterIP ?? listed(status?.addresses)[0]?.address,
    Ports: chips(listed(spec?.ports).map(port => port.port)),
    Images: chips(listed(spec?.template?.spec?.containers).map(container => container.image)),
    Owner: metadata.ownerReferences?.map(owner => h('p', null, linkTo({...owner, namespace: metadata.namespace}))),
    Created: ago(metadata.creationTimestamp),
    Labels: chips(Object.entries(metadata.labels ?? {}).map(label => label.join('='))),
  };
  return h('dl.card.facts', null, Object.entries(all).map(([name, value]) =>
    value && h('div', null, h('dt', null, name), h('dd', null, value))));
}

function containers({status}) {
  const rows = [...listed(status.initContainerStatuses), ...listed(status.containerStatuses)].map(container => {
    const {reason = 'Running', message} = Object.values(container.state)[0] ?? {};
    return [container.name, [state(reason), h('p.muted', null, message)], container.restartCount, container.image];
  });
  return rows.length > 0 && section('Containers', table(['Name', 'State', 'Restarts', 'Image'], rows));
}

function conditions({status}) {
  const rows = listed(status?.conditions).map(({type, status, reason, message, lastTransitionTime}) =>
    [type, status, h('span.muted', null, message ?? reason), typeof lastTransitionTime === 'string' && ago(lastTransitionTime)]);
  return rows.length > 0 && section('Conditions', table(['Type', 'Status', 'Why', 'Changed'], rows));
}

export function Summary(subject) {
  const {kind, namespace, object, pods} = subject;
  // A node's events may name it in place of its uid.
  const about = kind.id === 'nodes' ? `involvedObject.kind=Node,involvedObject.name=${object.metadata.name}`
    : `involvedObject.uid=${object.metadata.uid}`;
  const data = kind.id === 'configmaps' && object.data;
  return h('div', null,
    panels(PANELS.filter(panel => panel.top), subject),
    facts(object),
    panels(PANELS.filter(panel => !panel.top), subject),
    kind.id === 'pods' ? containers(object) : pods && section('Pods', h(Rows, pods)),
    data && section('Data', table(['Key', 'Value'], Object.entries(data).map(([key, text]) => [key, h('pre', null, text)]))),
    conditions(object),
    may('list', kinds.get('events'), namespace) && section('Events', events(namespace, about, 30)));
}

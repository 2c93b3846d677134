// The summary of an object: what all objects have, and what summaries/ knows about its kind.
import {kinds, may} from './api.js';
import {Rows, events} from './list.js';
import {ago, facts, h, linkTo, live, panels, section, state} from './parts.js';
import {PANELS} from './screens.js';
import {ACCESS} from './summaries/access.js';
import {CLUSTER} from './summaries/cluster.js';
import {labelChips, tableSection} from './summaries/common.js';
import {DATA} from './summaries/data.js';
import {NETWORK} from './summaries/network.js';
import {OBSERVATIONS} from './summaries/observations.js';
import {WORKLOADS} from './summaries/workloads.js';

// By the id of a kind: (object, subject) => {facts, abovePods, sections}
const SUMMARIES = new Map(Object.entries({...WORKLOADS, ...NETWORK, ...DATA, ...OBSERVATIONS, ...CLUSTER, ...ACCESS}));
const FIELDS_MAX = 40;
const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration'; // repeats the object, also the values of a Secret

// Any other kind, whose fields may be of any shape: the columns that kubectl shows, and the top of spec and status.
function generic({spec, status}, {kind, namespace, source}) {
  const rows = part => Object.entries(typeof part === 'object' ? part ?? {} : {}).filter(([name]) => name !== 'conditions')
    .slice(0, FIELDS_MAX).map(([name, value]) => [name, h('pre', null, typeof value === 'string' ? value : JSON.stringify(value))]);
  const columns = ([row], list) => {
    const cells = (list.columns ?? []).map(({name}, index) => [name, String(row?.cells[index] ?? '')])
      .filter(([name, text]) => text && !['Name', 'Age', 'Created At'].includes(name));
    return cells.length > 0 && h('section', null, facts(Object.fromEntries(cells)));
  };
  return {
    facts: {Phase: typeof status?.phase === 'string' && state(status.phase)},
    sections: [
      may('list', kind, namespace) && live({...source, table: true}, columns),
      tableSection('Spec', ['Field', 'Value'], rows(spec)),
      tableSection('Status', ['Field', 'Value'], rows(status)),
    ],
  };
}

const conditions = ({status}) => Array.isArray(status?.conditions) && tableSection('Conditions', ['Type', 'Status', 'Reason', 'Changed'],
  status.conditions.filter(Boolean).map(({type, status, reason, message, lastTransitionTime}) =>
    [type, status, (message || reason) && h('span.muted', null, message || reason), typeof lastTransitionTime === 'string' && ago(lastTransitionTime)]));

const annotations = ({metadata}) => tableSection('Annotations', ['Key', 'Value'],
  Object.entries(metadata.annotations ?? {}).filter(([key]) => key !== LAST_APPLIED).map(([key, text]) => [key, h('pre', null, text)]));

const commonFacts = ({metadata}) => ({
  Deletion: metadata.deletionTimestamp && state('Terminating'),
  'Waits for': metadata.deletionTimestamp && metadata.finalizers?.join(', '),
  Owner: metadata.ownerReferences?.map(owner => h('p', null, linkTo({...owner, namespace: metadata.namespace}))),
  Labels: labelChips(metadata.labels),
});

export function Summary(subject) {
  const {kind, namespace, name, object, pods} = subject;
  const own = (SUMMARIES.get(kind.id) ?? generic)({spec: {}, status: {}, ...object}, subject);
  // A node's events may name it in place of its uid.
  const about = kind.id === 'nodes' ? `involvedObject.kind=Node,involvedObject.name=${name}` : `involvedObject.uid=${object.metadata.uid}`;
  return h('div', null,
    panels(PANELS.filter(panel => panel.top), subject),
    facts({...own.facts, ...commonFacts(object)}),
    panels(PANELS.filter(panel => !panel.top), subject),
    own.abovePods,
    kind.id !== 'pods' && pods && section('Pods', h(Rows, pods)),
    own.sections,
    conditions(object),
    may('list', kinds.get('events'), namespace) && section('Events', events(namespace, about, 30)),
    annotations(object));
}

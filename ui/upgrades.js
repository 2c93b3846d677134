// The release of each node, and the progress of an automatic upgrade: what `katena upgrade status` prints.
import {ask, kinds, may, mayPath, pathOf, request} from './api.js';
import {confirmDialog} from './dialog.js';
import {ago, asked, button, facts, h, heading, live, problem, section, state, table} from './parts.js';

const STATUS = '/katena/v1/upgrade';
const ORDER = ['kube-system', 'katena-update']; // pkg/ops/autoupgrade/order.h

const mayOrder = verb => may(verb, kinds.get('configmaps'), ...ORDER);
const orderPath = () => pathOf(kinds.get('configmaps'), ...ORDER);
const versionOf = ({level, version, phase}) => (level ? version : phase === 'Joining' ? '(joining)' : '0.1.0');
const progressOf = (order, {name}) => order.data?.[`node.${name}`];
const entriesOf = (order, prefix) => Object.entries(order?.data ?? {})
  .filter(([key]) => key.startsWith(prefix)).map(([key, progress]) => [key.slice(prefix.length), progress]);
const isUnfinished = ({nodes}, order) => order && nodes.some(node => progressOf(order, node) !== 'done');

function targetOf(order) {
  try {
    return JSON.parse(order.data.release).version;
  } catch {
    return 'unknown';
  }
}

// Finishing cannot be undone, so it is advised only after an upgrade that all nodes have taken.
function verdictOf(status, order) {
  const {waitsFor, nodes, level, next} = status;
  if (waitsFor.length) return `The upgrade is in progress. It is waiting for ${waitsFor.join(', ')}.`;
  if (isUnfinished(status, order)) return 'Not all nodes have been upgraded.';
  if (new Set(nodes.map(versionOf)).size > 1) return 'The nodes run different releases.';
  if (order && level < next) return 'All nodes have been upgraded. They can be rolled back until you finish the upgrade.';
  return `All nodes run ${versionOf(nodes[0])}, and no action is needed.`;
}

const stop = () => confirmDialog({
  title: 'Stop the upgrade?',
  body: h('p', null, 'No further node begins it. Nodes that are already upgraded keep the new release.'),
  action: 'Stop',
  run: () => request(orderPath(), {method: 'DELETE'}).then(() => 'The upgrade is stopped.'),
});

const finish = ({level, next}) => confirmDialog({
  title: 'Finish the upgrade?',
  body: h('p', null, `This raises the cluster's feature level from ${level} to ${next}, which enables the features that earlier releases lack. `,
    'Afterwards no node can run a release with a lower level. ', h('strong', null, 'This cannot be undone.')),
  action: 'Finish',
  danger: true,
  async run() {
    const order = await ask(orderPath()).catch(error => (error.code === 404 ? {} : Promise.reject(error)));
    if (entriesOf(order, 'node.').some(([, progress]) => progress === 'trying')) throw new Error('A node is still in its trial of a new release, and may have to roll back.');
    await request(STATUS, {method: 'POST', params: {action: 'finish'}, body: {}});
    return 'The upgrade is finished.';
  },
});

const nodeRow = (node, order) => [
  node.name,
  node.state === 'down' ? state('Unreachable', 'bad') : state('Reachable', 'good'),
  versionOf(node), node.level, node.lacks.join(', ') || '–',
  ...(order ? [progressOf(order, node) ?? 'no status yet; a node without a release-key is not upgraded'] : []),
];

function show(status, order) {
  const {nodes, level, next, waitsFor, hasReleaseKey} = status;
  const running = isUnfinished(status, order);
  const agents = entriesOf(order, 'agent.');
  const mayFinish = level < next && !waitsFor.length && !running && mayPath('post', STATUS) && mayOrder('get');
  return [
    heading('Upgrades', verdictOf(status, order),
      (running || agents.some(([, progress]) => progress !== 'done')) && mayOrder('delete') && button('Stop the upgrade', stop),
      mayFinish && button('Finish the upgrade', () => finish(status), order && 'primary')),
    order?.data?.failed && problem({message: `The upgrade has stopped: ${order.data.failed}.`}),
    order?.data?.agentFailed && problem({message: `The upgrade of agents has stopped: ${order.data.agentFailed}.`}),
    facts({
      'Feature level of the cluster': level < next ? `${level} of ${next}` : level,
      'Release key on this node': hasReleaseKey ? 'Set' : 'Not set',
      ...(order && {
        'Automatic upgrade to': targetOf(order), Started: ago(order.metadata.creationTimestamp),
        'Maintenance window': order.data?.window ?? 'Any time',
      }),
    }),
    section('Nodes', table(['Name', 'State', 'Version', 'Level', 'Unsupported kinds', ...(order ? ['Progress'] : [])],
      nodes.map(node => nodeRow(node, order)))),
    agents.length > 0 && section('Agents', table(['Name', 'Progress'], agents)),
    h('p.muted.toolbar', null, !mayOrder('list') ? `Seeing an automatic upgrade requires permission to list the ConfigMap ${ORDER.join('/')}.`
      : !running && ['To start an automatic upgrade, run ', h('code', null, 'katena upgrade start DIR'), ' on a node that has the signed release.']),
  ];
}

export const Upgrades = () => asked({path: STATUS, every: 2000}, status => (!mayOrder('list') ? show(status)
  : live({kind: kinds.get('configmaps'), namespace: ORDER[0], fields: `metadata.name=${ORDER[1]}`}, ([order]) => show(status, order))));

// Live-migrates a pod as `katena move` does: creates a Move, and follows it.
import {kinds, may, pathOf, write} from './api.js';
import {Confirmation, closeButton, dialogButtons} from './dialog.js';
import {Component, asked, facts, field, h, live, problem, state} from './parts.js';

const MODES = {Auto: 'Memory if possible, otherwise files', Memory: 'Memory and files', Files: 'Only files', Restart: 'Nothing'};
const CONNECTIONS = {Close: 'Close them', Keep: 'Keep them, and the IP address', Refuse: 'Do not migrate if there are any'};
const BEST = 'The best node that fits';

const select = (name, entries) => h('select', {name}, entries.map(([value, text]) => h('option', {key: value, value}, text)));

function targetField({spec: {nodeName}}) {
  const kind = kinds.get('nodes');
  if (!may('list', kind)) return field('Target node', h('input', {name: 'node', placeholder: BEST, autocapitalize: 'off'}));
  return live({kind}, nodes => {
    const names = nodes.filter(node => !node.spec?.unschedulable).map(node => node.metadata.name).filter(name => name !== nodeName);
    return field('Target node', select('node', [['', BEST], ...names.map(name => [name, name])]));
  });
}

function progress({status: {phase = 'Pending', from, to, mode, reason, awayMillis} = {}}) {
  const tone = {Succeeded: 'good', Failed: 'bad'}[phase];
  return h('div.stack', {role: 'status'},
    facts({Phase: state(phase, tone ?? 'warn'), From: from, To: to, Mode: mode, Downtime: awayMillis && `${(awayMillis / 1000).toFixed(2)} s`}),
    phase === 'Failed' && problem({message: `The pod was not migrated: ${reason}`}),
    !tone && h('p.muted', null, 'The migration continues if you close this dialog.'));
}

export class Migrate extends Component {
  render({namespace, name, object, close}, {move}) {
    const kind = kinds.get('moves.katena.io');
    if (move)
      return h('div', null,
        asked({path: pathOf(kind, namespace, move.metadata.name), every: 1000}, progress), dialogButtons(closeButton(close, 'Close')));
    const submit = async ({node, mode, connections}) => {
      const spec = {pod: name, node: node || undefined, mode, connections};
      const body = {apiVersion: kind.apiVersion, kind: kind.kind, metadata: {generateName: `${name}-`}, spec};
      return (await write('POST', pathOf(kind, namespace), body)).json();
    };
    const body = [
      h('p', null, `The pod runs on ${object.spec.nodeName}, and stays there if the migration fails.`),
      targetField(object),
      field('What to transfer', select('mode', Object.entries(MODES)), 'Without their memory, the processes restart.'),
      field('Open TCP connections', select('connections', Object.entries(CONNECTIONS))),
    ];
    return h('div', null, h(Confirmation, {body, action: 'Migrate', submit, close: move => (move ? this.setState({move}) : close())}));
  }
}

// The state of each node's backup, what a backup contains, and the commands that restore a part of it.
import {ask} from './api.js';
import {closeButton, dialogButtons, openDialog} from './dialog.js';
import {Component, ago, asked, button, empty, field, h, heading, hrefOf, number, section, state, table} from './parts.js';

const PATH = '/katena/v1/backups';
const OBJECTS_MAX = 500;
const pathOfNode = node => `${PATH}/${encodeURIComponent(node)}`;
const localTime = time => new Date(time).toLocaleString();

// The names of some kinds may contain any character.
const shellWord = word => (/^[\w./:-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

// variants: {what it does: further arguments}
function restoreButton(backup, title, selection, variants) {
  const command = more => ['katena', 'restore', ...selection, ...more, '--at', backup.time, '--node-name', backup.node].map(shellWord).join(' ');
  const open = () => openDialog(`Restore ${title}`, close => [
    h('div.stack', null,
      h('p.muted', null, 'Each command shows its plan, and asks before it changes anything.'),
      Object.entries(variants).map(([purpose, more]) => h('div', null, h('h3', null, purpose), h('pre.restore-command', null, command(more))))),
    dialogButtons(closeButton(close, 'Close')),
  ], {wide: true});
  return h('button', {type: 'button', 'aria-label': `Restore ${title}`, onClick: open}, 'Restore…');
}

const restoreNamespace = (backup, name) => restoreButton(backup, `namespace ${name}`, ['-n', name], {
  'Bring back what is missing': [],
  'Also reset objects that have changed': ['--overwrite'],
  'Make a copy in another namespace': ['--as', `${name}-restored`],
});

const restoreClaim = (backup, {namespace, claim}) => restoreButton(backup, `claim ${namespace}/${claim}`, [`pvc/${claim}`, '-n', namespace], {
  'If the claim was deleted': [],
  'As a second claim': ['--as', `${claim}-restored`],
  'One file or directory': ['--file', 'PATH'],
});

const restoreObject = (backup, namespace, {resource, name}) =>
  restoreButton(backup, `${resource}/${name}`, [`${resource}/${name}`, '-n', namespace], {
    'If it was deleted': [],
    'If it was changed': ['--overwrite'],
    'As a copy': ['--as', `${name}-restored`],
  });

function contents(backup, namespace) {
  const {namespaces, volumes, objects = []} = backup;
  const others = objects.filter(({resource}) => resource !== 'persistentvolumeclaims');
  return [
    h('p.spread', null,
      h('span.muted', null, namespace ? `Namespace ${namespace} as of ` : 'As of ', localTime(backup.time),
        backup.deleted && ', just before it was deleted', `. This backup reaches back to ${localTime(backup.oldest)}.`),
      namespace && restoreNamespace(backup, namespace)),
    namespaces && section('Namespaces', table(['Namespace', 'Objects', ''], namespaces.map(({name, objects}) =>
      [h('a', {href: hrefOf('backups', name)}, name), number(objects), restoreNamespace(backup, name)]))),
    section('Volumes', !volumes.length ? empty('No claim had a volume.') : table(['Claim', 'Node', 'Copy', ''], volumes.map(volume => [
      `${volume.namespace}/${volume.claim}`, volume.node,
      volume.missing ? [state('None', 'warn'), h('div.muted', null, volume.missing)] : localTime(volume.time),
      !volume.missing && restoreClaim(backup, volume)]))),
    others.length > 0 && section('Objects',
      table(['Name', 'Resource', ''], others.slice(0, OBJECTS_MAX).map(object =>
        [object.name, object.resource, restoreObject(backup, namespace, object)])),
      others.length > OBJECTS_MAX && empty(`${number(others.length - OBJECTS_MAX)} more are listed by katena backup list.`)),
  ];
}

function stateOf({error, target, late}) {
  if (error) return [state('Unknown', 'bad'), h('div.muted', null, error)];
  if (late) return [state('Late', 'bad'), h('div.muted', null, late)];
  return target ? state('Up to date', 'good') : state('Not configured', 'warn');
}

// The chosen node and time stay when the user opens a namespace.
const chosen = {node: '', at: ''};

export class Backups extends Component {
  constructor() {
    super();
    this.running = new Set();
    this.version = 0;
  }

  async backUp(node) {
    if (this.running.has(node)) return '';
    this.running.add(node);
    this.setState({});
    await ask(pathOfNode(node), {method: 'POST', body: {action: 'now'}}).finally(() => {
      this.running.delete(node);
      this.version++;
      this.setState({});
    });
    return `The backup of ${node} is up to date.`;
  }

  nodeRow(item) {
    const {node, target, lastCopy, every, keep} = item;
    return [node, stateOf(item), target, target && [ago(lastCopy) || 'not since the start', h('span.muted', null, `, every ${every}`)], keep,
      target && button(this.running.has(node) ? 'Backing up…' : 'Back up now', () => this.backUp(node))];
  }

  browser(nodes, namespace) {
    const {node} = nodes.find(item => item.node === chosen.node) ?? nodes.find(item => item.self) ?? nodes[0];
    const choose = name => event => this.setState(Object.assign(chosen, {[name]: event.target.value}));
    return h('section', null,
      h('h2', null, 'Contents'),
      h('div.actions.backup-choice', null,
        field('Backup of', h('select', {onChange: choose('node')}, nodes.map(item => h('option', {selected: item.node === node}, item.node)))),
        field('At an earlier time', h('input', {type: 'datetime-local', step: 1, defaultValue: chosen.at, onChange: choose('at')}))),
      asked({path: pathOfNode(node), params: {namespace, at: new Date(chosen.at).toJSON()}, version: this.version},
        backup => contents(backup, namespace)));
  }

  render({namespace}) {
    return h('div', null,
      heading('Backups', 'Each node backs up all objects continuously, and its own volumes at intervals.'),
      asked({path: PATH, every: 10000, version: this.version}, ({items}) => {
        const configured = items.filter(item => item.target);
        return [
          section('Nodes', table(['Node', 'State', 'Target', 'Volumes copied', 'Kept for', ''], items.map(item => this.nodeRow(item)))),
          configured.length ? this.browser(configured, namespace)
            : empty('To make backups, set the options backup and backup-key in the configuration of each node.'),
        ];
      }));
  }
}

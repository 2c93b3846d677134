// One object: what it is, and what can be done to it.
import {kinds, may, patch, pathOf, request} from './api.js';
import {Editor} from './editor.js';
import {Fields, History} from './history.js';
import {Rows, events} from './list.js';
import {Logs} from './logs.js';
import {Component, ago, asked, button, doing, empty, h, heading, hrefOf, linkTo, live, section, state, table} from './parts.js';
import {Shell} from './shell.js';

const RESTARTED = ['deployments.apps', 'statefulsets.apps', 'daemonsets.apps'];
const named = name => `metadata.name=${name.replace(/[\\,=]/g, '\\$&')}`;

// The source of the pods that belong to an object, if it has such.
function podsOf(kind, {metadata: {namespace, name}, spec}) {
  const source = {kind: kinds.get('pods'), namespace};
  if (kind.id === 'pods') return {...source, fields: named(name)};
  if (kind.id === 'nodes') return {...source, fields: `spec.nodeName=${name}`};
  if (!['', 'apps', 'batch'].includes(kind.group) || !(spec?.template || kind.id === 'services')) return null;
  const {matchLabels = {}, matchExpressions = []} = (kind.group ? spec.selector : {matchLabels: spec.selector}) ?? {};
  const terms = matchExpressions.map(({key, operator, values}) =>
    ({Exists: key, DoesNotExist: `!${key}`})[operator] ?? `${key} ${operator.toLowerCase()} (${values})`);
  const labels = [...Object.entries(matchLabels).map(label => label.join('=')), ...terms].join();
  return labels ? {...source, labels} : null;
}

// ---- the summary ----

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

function Summary({kind, namespace, object, pods}) {
  // A node's events may name it in place of its uid.
  const about = kind.id === 'nodes' ? `involvedObject.kind=Node,involvedObject.name=${object.metadata.name}`
    : `involvedObject.uid=${object.metadata.uid}`;
  const data = kind.id === 'configmaps' && object.data;
  return h('div', null,
    facts(object),
    kind.id === 'pods' ? containers(object) : pods && section('Pods', h(Rows, pods)),
    data && section('Data', table(['Key', 'Value'], Object.entries(data).map(([key, text]) => [key, h('pre', null, text)]))),
    conditions(object),
    may('list', kinds.get('events'), namespace) && section('Events', events(namespace, about, 30)));
}

// ---- actions ----

class Scale extends Component {
  render({path, replicas}, {typed}) {
    const onSubmit = doing(async () => {
      await patch(path, {spec: {replicas: Number(typed ?? replicas)}});
      this.setState({typed: undefined});
      return `Scaled to ${typed ?? replicas}.`;
    });
    const onInput = event => this.setState({typed: event.target.value});
    return h('form.joined', {onSubmit},
      h('input', {type: 'number', min: 0, required: true, 'aria-label': 'Replicas', value: typed ?? replicas, onInput}),
      h('button', null, 'Scale'));
  }
}

function actions({kind, namespace, name, path, object}) {
  const restart = async () => {
    const annotations = {'kubectl.kubernetes.io/restartedAt': new Date().toISOString()};
    await patch(path, {spec: {template: {metadata: {annotations}}}});
    return 'Its pods are being replaced.';
  };
  const remove = async () => {
    if (!confirm(`Delete the ${kind.kind} ${name}, and the objects that it owns?`)) return;
    await request(path, {method: 'DELETE', body: {preconditions: {uid: object.metadata.uid}, propagationPolicy: 'Background'}});
    location.hash = `#/${kind.id}`;
  };
  return [
    kind.parts.includes('scale') && may('patch', kind, namespace, name, 'scale') &&
      h(Scale, {path: `${path}/scale`, replicas: object.spec?.replicas}),
    RESTARTED.includes(kind.id) && may('patch', kind, namespace, name) && button('Restart', restart),
    may('delete', kind, namespace, name) && button('Delete', remove, 'danger'),
  ];
}

// ---- the screen ----

function tabsOf({kind, namespace, name, pods}) {
  const past = may('watch', kind, namespace, name) && may('get', kind, namespace, name);
  return [
    ['Summary', Summary],
    pods && may('get', pods.kind, namespace, name, 'log') && ['Logs', Logs],
    kind.id === 'pods' && may('create', kind, namespace, name, 'exec') && ['Shell', Shell],
    may('get', kind, namespace, name) && ['YAML', Editor],
    past && ['History', History],
    past && ['Fields', Fields],
  ].filter(Boolean);
}

export function ObjectScreen({kind, namespace, name, tab}) {
  const path = pathOf(kind, namespace, name);
  const place = [h('a', {href: `#/${kind.id}`}, kind.kind), namespace && ` in ${namespace}`];
  const show = object => {
    if (!object) return [heading(name, place), h('div.card', null, empty('It does not exist, or was deleted.'))];
    const pods = may('list', kinds.get('pods'), namespace) && podsOf(kind, object);
    const subject = {kind, namespace, name, path, object, pods};
    const tabs = tabsOf(subject);
    const [shown, Tab] = tabs.find(([title]) => title.toLowerCase() === tab) ?? tabs[0];
    return [
      heading(name, place, actions(subject)),
      h('nav.tabs', {'aria-label': kind.kind}, tabs.map(([title]) =>
        h('a', {href: hrefOf(kind.id, namespace, name, title.toLowerCase()), 'aria-current': title === shown && 'page'}, title))),
      h(Tab, {key: shown, ...subject}),
    ];
  };
  return may('list', kind, namespace) ? live({kind, namespace, fields: named(name)}, ([object]) => show(object))
    : asked({path, every: 5000}, show);
}

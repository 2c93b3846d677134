// One object: what it is, and what can be done to it.
import {kinds, may, patch, pathOf, request} from './api.js';
import {confirmDialog} from './dialog.js';
import {Component, asked, button, doing, empty, h, heading, hrefOf, live, offered, panels} from './parts.js';
import {MISSING_PANELS, TABS} from './screens.js';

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
    await request(path, {method: 'DELETE', body: {preconditions: {uid: object.metadata.uid}, propagationPolicy: 'Background'}});
    location.hash = `#/${kind.id}`;
  };
  return [
    kind.parts.includes('scale') && may('patch', kind, namespace, name, 'scale') &&
      h(Scale, {path: `${path}/scale`, replicas: object.spec?.replicas}),
    RESTARTED.includes(kind.id) && may('patch', kind, namespace, name) && button('Restart', restart),
    may('delete', kind, namespace, name) && button('Delete', () => confirmDialog({
      title: `Delete ${kind.kind} ${name}?`, body: 'The objects that it owns are also deleted.', action: 'Delete', danger: true, run: remove,
    }), 'danger'),
  ];
}

// ---- the screen ----

export function ObjectScreen({self, kind, namespace, name, tab}) {
  const path = pathOf(kind, namespace, name);
  const place = [h('a', {href: `#/${kind.id}`}, kind.kind), namespace && ` in ${namespace}`];
  const show = object => {
    if (!object) return [heading(name, place), h('div.card', null, empty('It does not exist, or was deleted.')),
      panels(MISSING_PANELS, {self, kind, namespace, name})];
    const pods = may('list', kinds.get('pods'), namespace) && podsOf(kind, object);
    const subject = {self, kind, namespace, name, path, object, pods};
    const tabs = offered(TABS, subject);
    const {title: shown, view: Tab} = tabs.find(({title}) => title.toLowerCase() === tab) ?? tabs[0];
    return [
      heading(name, place, actions(subject)),
      h('nav.tabs', {'aria-label': kind.kind}, tabs.map(({title}) =>
        h('a', {href: hrefOf(kind.id, namespace, name, title.toLowerCase()), 'aria-current': title === shown && 'page'}, title))),
      h(Tab, {key: shown, ...subject}),
    ];
  };
  return may('list', kind, namespace) ? live({kind, namespace, fields: named(name)}, ([object]) => show(object))
    : asked({path, every: 5000}, show);
}

// One object: what it is, and what can be done to it.
import {objectActions} from './actions.js';
import {kinds, may, pathOf} from './api.js';
import {ago, asked, empty, h, heading, hrefOf, live, offered, panels} from './parts.js';
import {MISSING_PANELS, TABS} from './screens.js';
import {labelSelector, named} from './selectors.js';

// The source of the pods that belong to an object, if it has such.
function podsOf(kind, {metadata: {namespace, name}, spec}) {
  const source = {kind: kinds.get('pods'), namespace};
  if (kind.id === 'pods') return {...source, fields: named(name)};
  if (kind.id === 'nodes') return {...source, fields: `spec.nodeName=${name}`};
  if (!['', 'apps', 'batch'].includes(kind.group) || !(spec?.template || kind.id === 'services')) return null;
  const labels = labelSelector(kind.group ? spec.selector : {matchLabels: spec.selector});
  return labels ? {...source, labels} : null;
}

export function ObjectScreen({self, kind, namespace, name, tab}) {
  const path = pathOf(kind, namespace, name);
  const source = {kind, namespace, fields: named(name)};
  const place = [h('a', {href: `#/${kind.id}`}, kind.kind), namespace && ` in ${namespace}`];
  const show = object => {
    if (!object) return [heading(name, place), h('div.card', null, empty('It does not exist, or was deleted.')),
      panels(MISSING_PANELS, {self, kind, namespace, name})];
    const pods = may('list', kinds.get('pods'), namespace) && podsOf(kind, object);
    const subject = {self, kind, namespace, name, path, object, source, pods};
    const tabs = offered(TABS, subject);
    const {title: shown, view: Tab} = tabs.find(({title}) => title.toLowerCase() === tab) ?? tabs[0];
    return [
      heading(name, [place, object.metadata.creationTimestamp && ', created ', ago(object.metadata.creationTimestamp)], objectActions(subject)),
      h('nav.tabs', {'aria-label': kind.kind}, tabs.map(({title}) =>
        h('a', {href: hrefOf(kind.id, namespace, name, title.toLowerCase()), 'aria-current': title === shown && 'page'}, title))),
      h(Tab, {key: shown, ...subject}),
    ];
  };
  return may('list', kind, namespace) ? live(source, ([object]) => show(object))
    : asked({path, every: 5000}, show);
}

// The tables of screens, tabs and panels. A new one is a module and one row here.
//
// `view` is a component, usually lazy(() => import('./module.js'), 'ExportedComponent', 'module.css').
// `when` gets the same props as the view, and says whether to offer it. Without `when`, it is always offered.
import {kinds, may, mayPath} from './api.js';
import {hasGraphs} from './graphs-scope.js';
import {lazy} from './parts.js';

const mayList = id => ({namespace}) => may('list', kinds.get(id), namespace);
const mayGet = ({kind, namespace, name}) => may('get', kind, namespace, name);
const seesPast = subject => mayGet(subject) && may('watch', subject.kind, subject.namespace, subject.name);
const list = (id, title) => ({id, title, when: mayList(id)});
const ifUsed = (id, title) => ({...list(id, title), uses: id});
const figures = {when: hasGraphs, view: lazy(() => import('./graphs-figures.js'), 'Figures', 'graphs.css')};

// The menu, by group. A screen is at #/ID, and also gets the addresses #/ID/NAMESPACE/NAME/TAB that hrefOf makes.
// One that `uses` a resource, or 'locks', is listed under More while there is no such object.
// Props: {self, namespace (of the address, or else the header; '' is all), route: {namespace, name, tab}, kind (if ID names one)}
export const SCREENS = {
  '': [
    {id: '', title: 'Overview'},
    {id: 'diagnosis', title: 'Diagnosis', view: lazy(() => import('./diagnosis.js'), 'Diagnosis', 'diagnosis.css')},
    {id: 'graphs', title: 'Graphs', when: hasGraphs, view: lazy(() => import('./graphs.js'), 'GraphsScreen', 'graphs.css')},
    list('nodes', 'Nodes'),
  ],
  Workloads: [
    list('pods', 'Pods'),
    list('deployments.apps', 'Deployments'),
    ifUsed('statefulsets.apps', 'StatefulSets'),
    ifUsed('daemonsets.apps', 'DaemonSets'),
    ifUsed('jobs.batch', 'Jobs'),
    ifUsed('cronjobs.batch', 'CronJobs'),
    {id: 'helm', title: 'Helm releases', when: props => mayList('secrets')(props) || mayList('helmcharts.helm.cattle.io')(props),
      view: lazy(() => import('./helm.js'), 'Helm', 'helm.css')},
  ],
  'Network and data': [
    list('services', 'Services'),
    ifUsed('ingresses.networking.k8s.io', 'Ingresses'),
    list('configmaps', 'ConfigMaps'),
    list('secrets', 'Secrets'),
    ifUsed('persistentvolumeclaims', 'Volume claims'),
    ifUsed('dnszones.katena.io', 'DNS zones'),
    ifUsed('serviceobjectives.katena.io', 'Objectives'),
    ifUsed('oracles.katena.io', 'Oracles'),
  ],
  Changes: [
    {id: 'changes', title: 'Recent changes', view: lazy(() => import('./recent.js'), 'Changes')},
    {id: 'deleted', title: 'Recently deleted', view: lazy(() => import('./recent.js'), 'Deleted')},
    {...ifUsed('conflicts.katena.io', 'Conflicts'), view: lazy(() => import('./conflicts.js'), 'Conflicts')},
    {id: 'locks', title: 'Locks', uses: 'locks', view: lazy(() => import('./locks.js'), 'Locks')},
    {id: 'merges', title: 'Merges', when: mayList('mergereports.katena.io'), uses: 'mergereports.katena.io',
      view: lazy(() => import('./merges.js'), 'Merges')},
  ],
  Cluster: [
    list('namespaces', 'Namespaces'),
    list('events', 'Events'),
    {id: 'backups', title: 'Backups', when: () => may('*', {group: '*', resource: '*'}) && mayPath('get', '/katena/v1/backups'),
      view: lazy(() => import('./backups.js'), 'Backups', 'backups.css')},
    {id: 'upgrades', title: 'Upgrades', when: () => mayPath('get', '/katena/v1/upgrade'), view: lazy(() => import('./upgrades.js'), 'Upgrades')},
    {id: 'billing', title: 'Usage and billing', uses: 'accounts.katena.io', view: lazy(() => import('./billing.js'), 'Billing')},
    {id: 'links', title: 'Cluster links', when: mayList('linksubscriptions.katena.io'), uses: 'linksubscriptions.katena.io',
      view: lazy(() => import('./links.js'), 'Links')},
    {id: 'reputation', title: 'Reputation', when: mayList('reputations.katena.io'), uses: 'reputations.katena.io',
      view: lazy(() => import('./reputation.js'), 'Reputation')},
    {id: 'kinds', title: 'All kinds', view: lazy(() => import('./list.js'), 'Kinds')},
  ],
  More: [
    {id: 'chain', title: 'Chain', when: ({self}) => self.seesChain, view: lazy(() => import('./chain.js'), 'Chain')},
  ],
};

// The screen behind the button in the header. It begins with the form for the kind that #/create/-/KIND names.
export const CREATE = {
  id: 'create',
  title: 'Create',
  when: ({namespace}) => [...kinds.values()].some(kind => may('create', kind, namespace)),
  view: lazy(() => import('./create.js'), 'Create', 'code.css'),
};

// Panels of the overview: below the tiles, or with `top: true` first. A panel draws its own section(), or nothing.
// Props: {self, namespace}, and at the top also `headline(count, urgent)`, which makes the page's heading.
// They are part of the first screen, so cmake/bundle_page.py lists them too.
export const OVERVIEW_PANELS = [
  figures,
  {top: true, when: mayList('pods'), view: lazy(() => import('./diagnosis.js'), 'DiagnosisPanel', 'diagnosis.css')},
];

// The tabs of an object. Props: {self, kind, namespace, name, path, object, source, pods}
// The last two are sources for live(): of the object, and of its pods if it has any.
export const TABS = [
  {title: 'Summary', view: lazy(() => import('./summary.js'), 'Summary')},
  {title: 'Graphs', when: hasGraphs, view: lazy(() => import('./graphs.js'), 'Graphs', 'graphs.css')},
  {title: 'Logs', when: ({pods, namespace, name}) => pods && may('get', pods.kind, namespace, name, 'log'),
    view: lazy(() => import('./logs.js'), 'Logs')},
  {title: 'Shell', when: ({kind, namespace, name}) => kind.id === 'pods' && may('create', kind, namespace, name, 'exec'),
    view: lazy(() => import('./shell.js'), 'Shell', 'shell.css')},
  {title: 'YAML', when: mayGet, view: lazy(() => import('./editor.js'), 'Editor', 'code.css')},
  {title: 'History', when: seesPast, view: lazy(() => import('./history.js'), 'History')},
  {title: 'Fields', when: seesPast, view: lazy(() => import('./history.js'), 'Fields')},
];

// Panels of an object's summary: below its facts, or with `top: true` above them. Props: as for tabs.
export const PANELS = [
  {when: mayGet, view: lazy(() => import('./locks.js'), 'LockPanel')},
  {top: true, when: mayGet, view: lazy(() => import('./diagnosis.js'), 'DiagnosisPanel', 'diagnosis.css')},
  figures,
];

// Panels at the address of an object that does not exist. Props: {self, kind, namespace, name}
export const MISSING_PANELS = [
  {view: lazy(() => import('./recent.js'), 'Deletion')},
];

// One Helm release: its objects, its values, and what each revision changed.
import {kindOf, kinds, may} from './api.js';
import {closeButton, dialogButtons, openDialog} from './dialog.js';
import {revisionSource, revisionsOf, withRelease} from './helm-release.js';
import {HELM_CHARTS, statusOf, targetOf} from './helm.js';
import {joinManifests, splitManifests} from './manifests.js';
import {Component, ago, button, empty, facts, h, heading, hrefOf, live, problem, section, table, warning} from './parts.js';
import {link, listSection, related} from './summaries/common.js';
import {textDiff} from './textdiff.js';
import {undoButton} from './undo.js';

const WORKLOADS = ['deployments.apps', 'statefulsets.apps', 'daemonsets.apps'];
const REVISIONS = 10;

const yamlOf = values => joinManifests([values]);
const textSection = (title, text) => section(title, h('pre.text', {tabIndex: 0, role: 'group', 'aria-label': title}, text));

function objectsOf({manifest}, home) {
  return !/^\s*[^\s#-]/m.test(manifest) ? [] : splitManifests(manifest).map(object => {
    const kind = kindOf(object);
    return {...object, id: kind?.id, namespace: kind?.namespaced === false ? '' : object.namespace || home};
  });
}

function objectSections(release, namespace) {
  try {
    release.objects ??= objectsOf(release, namespace);
  } catch (error) {
    return section('Objects', problem(new Error(`The manifest cannot be listed. ${error.message}`)));
  }
  const {objects} = release;
  return [
    WORKLOADS.map(id => {
      const names = objects.filter(object => object.id === id && object.namespace === namespace).map(({name}) => name);
      return names.length > 0 && listSection(kinds.get(id).title, id, {namespace, only: row => names.includes(row.metadata.name)});
    }),
    section('Objects', !objects.length ? empty('The release has no objects.') : table(['Name', 'Kind', 'Namespace'],
      objects.map(object => [link(object.id, object.namespace, object.name), object.kind, object.namespace]))),
  ];
}

const Summary = ({revisions: [newest]}) => withRelease(newest, release => [
  facts({
    Status: statusOf(newest), Revision: newest.number, Chart: release.chart, 'App version': release.appVersion,
    Updated: ago(newest.time), Description: release.description,
  }),
  objectSections(release, newest.namespace),
  release.notes && textSection('Notes', release.notes),
]);

const Values = ({revisions: [newest]}) => withRelease(newest, ({values, defaults}) =>
  [textSection('Values that were set', yamlOf(values)), textSection('Defaults of the chart', yamlOf(defaults))]);

function compare(earlier, later) {
  const part = (title, before, after) => [h('h3', null, title), before === after ? h('p.muted', null, 'No difference.') : textDiff(before, after)];
  return openDialog(`From revision ${earlier.number} to ${later.number}`, close => [
    withRelease(earlier, before => withRelease(later, after => h('div.stack', null,
      part('Values', yamlOf(before.values), yamlOf(after.values)), part('Manifest', before.manifest, after.manifest)))),
    dialogButtons(closeButton(close, 'Close')),
  ], {wide: true});
}

// Helm writes the newest Secret in each of its operations, so the last change to that Secret is the release's.
const undoOf = ({secret: {namespace, name}}) => may('delete', kinds.get('secrets'), namespace, name) &&
  undoButton({object: {group: '', resource: 'secrets', namespace, name}}, 'Undo the last change');

class Revisions extends Component {
  render({revisions}, {most = REVISIONS}) {
    return h('div.card', null,
      h('ol.rows', null, revisions.slice(0, most).map((revision, index) => h('li.spread.revision', {key: revision.secret.uid},
        h('div', null,
          h('p.actions', null, h('strong', null, `Revision ${revision.number}`), statusOf(revision), h('span.muted', null, ago(revision.time))),
          withRelease(revision, ({chart, description}) => h('p.muted', null, `${chart}: ${description}`))),
        h('div.actions', null,
          revisions[index + 1] && button('Show changes', () => compare(revisions[index + 1], revision)),
          index === 0 && undoOf(revision))))),
      revisions.length > most && h('p.more', null, `${most} of ${revisions.length}`, button('Show more', () => this.setState({most: 2 * most}))));
  }
}

const TABS = {Summary, Values, Revisions};

const managedBy = (namespace, name) =>
  related(HELM_CHARTS, {namespace: may('list', kinds.get(HELM_CHARTS), '') ? '' : namespace, fields: `metadata.name=${name}`}, charts =>
    charts.filter(chart => targetOf(chart) === namespace).map(({metadata}) =>
      warning(['The ', link(HELM_CHARTS, metadata.namespace, name, `HelmChart ${name}`), ' manages this release. Make changes there.'])));

export function ReleaseScreen({namespace, name, tab}) {
  const shown = Object.keys(TABS).find(title => title.toLowerCase() === tab) ?? 'Summary';
  return h('div', null,
    heading(name, [h('a', {href: '#/helm'}, 'Helm release'), ` in ${namespace}`]),
    managedBy(namespace, name),
    live(revisionSource(namespace, name), rows => {
      const revisions = revisionsOf(rows);
      return !revisions.length ? h('div.card', null, empty('There is no such release.')) : [
        h('nav.tabs', {'aria-label': 'Helm release'}, Object.keys(TABS).map(title =>
          h('a', {href: hrefOf('helm', namespace, name, title.toLowerCase()), 'aria-current': title === shown && 'page'}, title))),
        h('div', {key: shown}, h(TABS[shown], {revisions})),
      ];
    }));
}

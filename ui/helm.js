// The list of Helm releases, and of the HelmCharts that katena installs.
import {kinds, may} from './api.js';
import {revisionSource, revisionsOf, withRelease} from './helm-release.js';
import {Component, ago, button, byText, empty, h, heading, hrefOf, lazy, live, section, state, table} from './parts.js';
import {link, related} from './summaries/common.js';

export const HELM_CHARTS = 'helmcharts.helm.cattle.io';
const ROWS = 30; // each loads a chart
const ReleaseScreen = lazy(() => import('./helm-detail.js'), 'ReleaseScreen', 'code.css');

export const statusOf = ({status}) => state(status, {deployed: 'good', failed: 'bad', superseded: 'plain', uninstalled: 'plain'}[status] ?? 'warn');
export const targetOf = ({metadata, spec}) => spec?.targetNamespace || metadata.namespace;
const keyOf = ({namespace, name}) => `${namespace}/${name}`;

class Releases extends Component {
  render({namespace}, {most = ROWS}) {
    return live(revisionSource(namespace), rows => {
      const newest = new Map(revisionsOf(rows).reverse().map(revision => [keyOf(revision), revision]));
      const releases = [...newest.values()].sort((a, b) => byText(keyOf(a), keyOf(b)));
      return !releases.length ? empty('No Helm releases here.') : [
        table(['Name', 'Namespace', 'Status', 'Revision', 'Chart', 'Updated'], releases.slice(0, most).map(revision => [
          h('a', {href: hrefOf('helm', revision.namespace, revision.name)}, revision.name),
          revision.namespace, statusOf(revision), revision.number, withRelease(revision, ({chart}) => chart), ago(revision.time),
        ])),
        releases.length > most && h('p.more', null, `${most} of ${releases.length}`, button('Show more', () => this.setState({most: 2 * most}))),
      ];
    });
  }
}

function chartRow(chart) {
  const {metadata, spec, status} = chart;
  const [ready, failed] = ['Ready', 'Failed'].map(type => status?.conditions?.find(condition => condition.type === type));
  const tone = ready?.status === 'True' ? 'good' : failed?.status === 'True' ? 'bad' : 'warn';
  return [
    link(HELM_CHARTS, metadata.namespace, metadata.name), targetOf(chart), state(ready?.reason ?? 'Pending', tone),
    spec?.chartContent ? 'embedded' : [spec?.chart, spec?.version].join(' '), ready?.message,
  ];
}

export const Helm = ({namespace, route}) => (route.name ? h(ReleaseScreen, {key: keyOf(route), ...route}) : h('div', null,
  heading('Helm releases'),
  h('div.card', null, may('list', kinds.get('secrets'), namespace) ? h(Releases, {namespace})
    : empty('Helm stores releases in Secrets, which you may not list here.')),
  related(HELM_CHARTS, {namespace}, charts => charts.length > 0 &&
    section('HelmCharts', table(['Name', 'Target namespace', 'Status', 'Chart', 'Message'], charts.map(chartRow))))));

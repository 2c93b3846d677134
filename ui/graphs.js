// Graphs of the cluster, a namespace or an object, with the changes of the chain marked on their time axis.
import {VIEWS, idOf, kinds, may} from './api.js';
import {METRICS, caveats, latest, newestPoint} from './graphs-data.js';
import {Plot} from './graphs-plot.js';
import {mayMeasure, scopeOf} from './graphs-scope.js';
import {deed, who} from './history.js';
import {Component, asked, button, empty, h, heading, number, section, table, warning} from './parts.js';
import {link} from './summaries/common.js';
import {undoButton} from './undo.js';

const SPANS = {'5m': '5 min', '15m': '15 min', '1h': '1 h', '6h': '6 h', '24h': '24 h'};
const CHANGES_FIRST = 8;
const TOP = 10;
const COLUMNS = METRICS.filter(({key}) => key !== 'diskUsed');

let chosenSpan = '15m'; // stays from one screen to the next
const timeOf = ms => new Date(ms).toLocaleTimeString([], {hourCycle: 'h23'});
const mayUndo = change => !change.automatic &&
  may({create: 'delete', delete: 'create'}[change.verb] ?? 'update', kinds.get(idOf(change)), change.namespace, change.name);

// All plots share one cursor, which is a time in seconds. Without it, they show their newest values.
class Timeline extends Component {
  point = cursor => this.setState({cursor});
  reveal = id => this.setState({all: true}, () => document.getElementById(`change-${id}`).focus());

  change(change) {
    const {id, time, user, namespace, name, summary, label} = change;
    const [enter, leave] = [() => this.point(time / 1000), () => this.point(null)];
    const text = `${kinds.get(idOf(change))?.kind ?? change.resource} ${namespace && !this.props.namespace ? `${namespace}/` : ''}${name}`;
    return h('li.marked', {key: id, id: `change-${id}`, tabIndex: 0, onFocus: enter, onBlur: leave},
      h('span.badge', null, label),
      h('div', null, who(user), ` ${deed(change)} `, link(idOf(change), namespace, name, text), ' ', h('time.muted', null, `at ${timeOf(time)}`),
        summary && h('code.muted', null, summary)),
      mayUndo(change) && undoButton({transaction: id}));
  }

  render({usage, marks: {items, incomplete}}, {cursor, all}) {
    const changes = items.map((change, index) => ({...change, label: items.length - index}));
    const pointed = Math.max(0, Math.min(usage.points - 1, Math.round((cursor - usage.start) / usage.step)));
    const index = cursor ? pointed : newestPoint(usage);
    const time = timeOf(1000 * (usage.start + index * usage.step));
    const metrics = METRICS.filter(({key}) => usage.series.some(series => series[key].some(value => value !== null)));
    return h('div', null,
      h('div.plots', null, metrics.map(metric =>
        h(Plot, {key: metric.key, usage, metric, changes, index, time, pointing: Boolean(cursor), point: this.point, reveal: this.reveal}))),
      !metrics.length && h('div.card', null, empty('Nothing was measured in this time.')),
      section('Changes in this time',
        changes.length ? h('ol.rows', null, changes.slice(0, all ? undefined : CHANGES_FIRST).map(change => this.change(change))) : empty('No changes.'),
        !all && changes.length > CHANGES_FIRST &&
          h('p.more', null, `${CHANGES_FIRST} of ${changes.length}`, button('Show all', () => this.reveal(changes[CHANGES_FIRST].id))),
        incomplete && h('p.more', null, `Earlier changes may be missing: ${incomplete}.`)));
  }
}

// The pods that use the most right now.
class TopPods extends Component {
  render({params}, {by = 'cpu'}) {
    const row = pod => [
      link('pods', pod.namespace, pod.pod, params.namespace ? pod.pod : `${pod.namespace}/${pod.pod}`),
      ...COLUMNS.map(({key, format}) => format(latest(pod, key))),
    ];
    return h('section.top', null,
      h('div.spread', null, h('h2', null, 'Pods now'),
        h('select', {'aria-label': 'Sort pods by', value: by, onChange: event => this.setState({by: event.target.value})},
          COLUMNS.map(({key, title}) => h('option', {value: key}, title)))),
      h('div.card', null, asked({path: `${VIEWS}/usage`, params: {...params, of: 'pods', span: '10s'}, every: 10000}, ({series}) => [
        !series.length ? empty('No pods are running.') : table(['Pod', ...COLUMNS.map(({title}) => title)],
          [...series].sort((a, b) => latest(b, by) - latest(a, by)).slice(0, TOP).map(row)),
        series.length > TOP && h('p.more', null, `The top ${TOP} of ${number(series.length)}`),
      ])));
  }
}

function restarts({sources, start, step}) {
  const late = sources.filter(({node, since}) => node && since > start + step);
  return late.length > 0 &&
    `Samples begin when a node starts: ${late.map(({node, since}) => `${node} at ${timeOf(1000 * since)}`).join(', ')}.`;
}

export class Graphs extends Component {
  choose(span) {
    chosenSpan = span;
    this.setState({});
  }

  render(subject) {
    const {params, objects} = scopeOf(subject);
    const {namespace = ''} = params;
    const [span, every] = [chosenSpan, ['6h', '24h'].includes(chosenSpan) ? 60000 : 10000];
    return h('div', null,
      h('div.spans', {role: 'group', 'aria-label': 'Time span'}, Object.entries(SPANS).map(([value, text]) =>
        h('button', {type: 'button', 'aria-pressed': String(value === span), onClick: () => this.choose(value)}, text))),
      asked({path: `${VIEWS}/usage`, params: {...params, span}, every}, usage => [
        h('div', {key: 'notes'}, caveats(usage).map(warning),
          h('p.muted.toolbar', null, usage.step > 60 && `Averages of ${usage.step / 60} minutes. `, restarts(usage))),
        asked({path: `${VIEWS}/marks`, params: {namespace, objects, span}, every}, marks => h(Timeline, {usage, marks, namespace})),
      ]),
      !params.pod && mayMeasure({namespace}) && h(TopPods, {params}));
  }
}

export const GraphsScreen = ({namespace}) => h('div', null,
  heading('Graphs', namespace ? `The pods in the namespace ${namespace}` : 'The whole cluster'),
  h(Graphs, {namespace}));

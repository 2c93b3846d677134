// Lists of objects of any kind, with the columns that kubectl shows.
import {kinds, may} from './api.js';
import {Component, age, ago, button, byText, empty, h, heading, hrefOf, linkTo, live, number, section, state} from './parts.js';

const ROWS = 100;

// Each column has a value to sort by, and perhaps another way to show it.
function columnsOf(kind, definitions, withNamespace) {
  const link = ({metadata: {namespace, name}}) => h('a', {href: hrefOf(kind.id, namespace, name)}, name);
  const created = row => row.metadata.creationTimestamp;
  const own = definitions.map(({name, priority}, index) => {
    const value = row => String(row.cells[index] ?? '').replace(/^<none>$/, '–').replace(/ \(\w+ ago\)$/, ''); // would stand still
    const wanted = (!priority || name === 'Node') && !['Name', 'Age', 'Created At'].includes(name);
    return wanted && {name, value, show: name === 'Status' && (row => state(value(row)))};
  });
  return [
    {name: 'Name', value: row => row.metadata.name, show: link},
    withNamespace && {name: 'Namespace', value: row => row.metadata.namespace},
    ...own,
    {name: 'Age', value: created, show: row => age(created(row))},
  ].filter(Boolean);
}

function matching(items, filter, textOf) {
  const words = filter.toLowerCase().split(' ').filter(Boolean);
  return items.filter(item => words.every(word => textOf(item).toLowerCase().includes(word)));
}

const textOfRow = ({metadata: {namespace = '', name, labels = {}}, cells = []}) =>
  [namespace, name, ...cells, ...Object.entries(labels).map(label => label.join('='))].join(' ');

export class Rows extends Component {
  state = {by: 'Name', down: false, most: ROWS};

  title({name}) {
    const {by, down} = this.state;
    return h('th', {scope: 'col', 'aria-sort': by === name && (down ? 'descending' : 'ascending')},
      button(name, () => this.setState({by: name, down: by === name && !down})));
  }

  render({kind, namespace, labels, fields, filter = ''}, {by, down, most}) {
    return live({kind, namespace, labels, fields, table: true}, (all, list) => {
      const columns = columnsOf(kind, list.columns ?? [], kind.namespaced && !namespace);
      const {value} = columns.find(column => column.name === by) ?? columns[0];
      const rows = matching(all, filter, textOfRow).sort((a, b) => (down ? -1 : 1) * byText(value(a), value(b)));
      if (!rows.length) return empty(!list.whole ? 'Loading…' : filter ? 'Nothing matches.' : `No ${kind.title} here.`);
      return [
        h('div.scroll', null, h('table.objects.stacked', {'aria-label': kind.title},
          h('thead', null, h('tr', null, columns.map(column => this.title(column)))),
          h('tbody', null, rows.slice(0, most).map(row => h('tr', {key: row.metadata.uid},
            columns.map(column => h('td', {'data-title': column.name}, (column.show || column.value)(row)))))))),
        rows.length > most && h('p.more', null, `${number(most)} of ${number(rows.length)}${list.whole ? '' : ' so far'}`,
          button('Show more', () => this.setState({most: 2 * most}))),
      ];
    });
  }
}

const lastSeen = event => event.series?.lastObservedTime ?? event.lastTimestamp ?? event.metadata.creationTimestamp;
const textOfEvent = ({type, reason, message, involvedObject}) => [type, reason, message, involvedObject.name].join(' ');

export function events(namespace, fields, most, filter = '') {
  return live({kind: kinds.get('events'), namespace, fields}, all => {
    const newest = matching(all, filter, textOfEvent).sort((a, b) => byText(lastSeen(b), lastSeen(a))).slice(0, most);
    return !newest.length ? empty('No recent events.') : h('ul.rows', null, newest.map(event =>
      h('li.event', {key: event.metadata.uid},
        state(event.reason, event.type === 'Warning' ? 'warn' : 'plain'),
        h('div', null, linkTo(event.involvedObject), h('p.muted', null, event.message)),
        h('span.muted', null, event.count > 1 && `${event.count} times, `, ago(lastSeen(event))))));
  });
}

export class List extends Component {
  render({kind, namespace}, {filter = ''}) {
    const onInput = event => this.setState({filter: event.target.value});
    return h('div', null,
      heading(kind.title, null, h('input', {type: 'search', 'aria-label': 'Filter', placeholder: 'Filter', value: filter, onInput})),
      h('div.card', null, kind.id === 'events' ? events(namespace, '', 3 * ROWS, filter) : h(Rows, {kind, namespace, filter})));
  }
}

export function Kinds({namespace}) {
  const seen = [...kinds.values()].filter(kind => may('list', kind, namespace));
  const groups = [...new Set(seen.map(kind => kind.group))].sort();
  return h('div', null,
    heading('All kinds', 'Everything that you may list, custom resources included.'),
    h('div.kinds', null, groups.map(group => section(group || 'core',
      seen.filter(kind => kind.group === group).map(kind => h('a', {href: `#/${kind.id}`}, kind.title))))));
}

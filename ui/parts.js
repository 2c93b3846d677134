// What all screens are made of.
import {Component, h as element} from 'preact';
import {ask, kindOf} from './api.js';
import {LiveList} from './live.js';

export {Component};

// Preact takes any object for an element, also one that came as JSON. Only those made here pass; the rest is text.
const made = new WeakSet();
const guarded = child => (child && typeof child === 'object' && !made.has(child) ? JSON.stringify(child) : child);

// h('a.button.small', {href}, 'Open'), or h(Component, props)
export function h(type, props, ...children) {
  const [tag, ...classes] = typeof type === 'string' ? type.split('.') : [type];
  if (classes.length) props = {...props, class: [...classes, props?.class].filter(Boolean).join(' ')};
  const node = element(tag, props, children.flat(Infinity).map(guarded));
  made.add(node);
  return node;
}

// ---- words ----

export const number = n => n.toLocaleString('en');
export const counted = (n, word) => `${number(n)} ${word}${n === 1 ? '' : 's'}`;
export const byText = new Intl.Collator('en', {numeric: true}).compare;

export function age(time, suffix = '') {
  const date = new Date(time);
  const seconds = Math.max(0, (Date.now() - date) / 1000);
  const [size, unit] = [[86400, 'd'], [3600, 'h'], [60, 'min']].find(([size]) => seconds >= size) ?? [1, 's'];
  return time && h('time', {title: date.toString()}, `${Math.floor(seconds / size)} ${unit}${suffix}`);
}
export const ago = time => age(time, ' ago');

export const hrefOf = (id, namespace, name, tab) =>
  `#/${[id, namespace || '-', name, tab].filter(Boolean).map(encodeURIComponent).join('/')}`;

export function linkTo(reference, text = `${reference.kind} ${reference.name}`) {
  const kind = kindOf(reference);
  return kind ? h('a', {href: hrefOf(kind.id, kind.namespaced && reference.namespace, reference.name)}, text) : text;
}

// ---- shapes ----

const ICONS = {
  good: 'M5 12.5l4.5 4.5L19 7.5',
  bad: 'M12 5.5v8M12 18v.5',
  search: 'M16 16l5 5M18 10.5a7.5 7.5 0 1 1-15 0 7.5 7.5 0 0 1 15 0',
  plus: 'M12 5v14M5 12h14',
  menu: 'M4 7h16M4 12h16M4 17h16',
};
export const icon = name => h('svg.icon', {viewBox: '0 0 24 24', 'aria-hidden': 'true'}, h('path', {d: ICONS[name]}));

export function toneOf(word) {
  if (/Err|Fail|BackOff|NotReady|Unknown|Lost|OOM|Evicted|Invalid/.test(word)) return 'bad';
  if (/Pending|Creating|Init|Terminating|Warning|Disabled/.test(word)) return 'warn';
  return /^(Running|Ready|Active|Bound|Available)$/.test(word) ? 'good' : 'plain';
}
export const state = (word, tone = toneOf(word)) => h('span.state', {class: tone}, word);

export const empty = text => h('p.empty', null, text);
export const problem = error => error && h('p.problem', {role: 'alert'}, error.message);
export const warning = text => text && h('p.problem.warn', null, text);
export const section = (title, ...content) => h('section', {key: title}, h('h2', null, title), h('div.card', null, content));

export const heading = (title, below, ...actions) =>
  h('div.heading', null,
    h('div', null, h('h1', null, title), below && h('p.muted', null, below)),
    h('div.actions', null, actions));

export const table = (titles, rows) =>
  h('div.scroll', null, h('table.stacked', null,
    h('thead', null, h('tr', null, titles.map(title => h('th', {scope: 'col'}, title)))),
    h('tbody', null, rows.map(cells => h('tr', null, cells.map((cell, i) => h('td', {'data-title': titles[i]}, cell)))))));

// {label: value}. Entries without a value are left out.
export const facts = entries =>
  h('dl.card.facts', null, Object.entries(entries).filter(([, value]) => value === 0 || (value && value.length !== 0))
    .map(([label, value]) => h('div', {key: label}, h('dt', null, label), h('dd', null, value))));

export const field = (label, control, hint) => h('div.field', {key: label}, h('label', null, label, control), hint && h('small.muted', null, hint));
export const checkbox = (label, props) => h('label.check', null, h('input', {type: 'checkbox', ...props}), label);

// ---- doing something ----

let noticeTimer;

// A failure stays until the next notice or screen.
export function notify(text, failed) {
  Object.assign(document.getElementById('notice'), {textContent: text, className: failed ? 'bad' : '', onclick: () => notify('')});
  clearTimeout(noticeTimer);
  if (text && !failed) noticeTimer = setTimeout(() => notify(''), 6000);
}

// A handler for an action, which returns what to tell of it.
export const doing = action => async event => {
  event.preventDefault();
  try {
    notify((await action(event)) ?? '');
  } catch (error) {
    notify(error.message, true);
  }
};

export const button = (text, action, look) => h('button', {type: 'button', class: look, onClick: doing(action)}, text);

export const sleep = ms => new Promise(resolve => setTimeout(resolve, ms));

const DOWNLOAD_MS = 60000;

// Saves strings, bytes or blobs as one file.
export function download(name, parts) {
  const href = URL.createObjectURL(new Blob(parts, {type: 'application/octet-stream'}));
  Object.assign(document.createElement('a'), {href, download: name}).click();
  setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_MS);
}

// ---- data: each takes a function that shows it, and begins anew when it is to have other data ----

const loading = () => h('p.empty.loading', null, 'Loading…');

class Live extends Component {
  componentWillMount() {
    this.list = new LiveList(this.props.source, () => this.setState({}));
  }

  componentWillUnmount() {
    this.list.close();
  }

  render({show}) {
    const {error, items} = this.list;
    return h('div', null, problem(error), items ? show([...items.values()], this.list) : !error && loading());
  }
}
export const live = (source, show) => h(Live, {key: JSON.stringify(source), source, show});

// What cannot be watched. It is asked again after `every` ms, or so that it takes a tenth of the time at most.
// A `quiet` source shows nothing until it has an answer. One with a `fallback` shows that whenever it has none.
class Asked extends Component {
  componentWillMount() {
    this.load();
  }

  componentDidUpdate({source}) {
    if (source.version !== this.props.source.version) this.load();
  }

  componentWillUnmount() {
    clearTimeout(this.timer);
    this.turn = null;
  }

  async load() {
    clearTimeout(this.timer);
    const {path, params, every} = this.props.source;
    const turn = (this.turn = {began: performance.now()});
    const unseen = every && document.hidden && this.state.value;
    const result = unseen ? {} : await ask(path, {params}).then(value => ({value, error: null}), error => ({error}));
    if (this.turn !== turn) return;
    this.setState(result);
    const pause = Math.min(10 * (performance.now() - turn.began), 20000);
    if (every) this.timer = setTimeout(() => this.load(), Math.max(every, pause));
  }

  render({source, show}, {value, error}) {
    if (source.fallback) return h('div', null, show((!error && value) || source.fallback));
    if (source.quiet && !value) return null;
    return h('div', null, problem(error), value ? h('div', {class: error && 'stale'}, show(value)) : !error && loading());
  }
}
export const asked = (source, show) => h(Asked, {key: JSON.stringify([source.path, source.params]), source, show});

// ---- code that is loaded on demand ----

const sheets = new Map();

// Resolves when a style sheet of ui/ is in effect.
export function stylesheet(name) {
  if (!sheets.has(name))
    sheets.set(name, new Promise((onload, onerror) =>
      document.head.append(Object.assign(document.createElement('link'), {rel: 'stylesheet', href: `/ui/${name}`, onload, onerror}))));
  return sheets.get(name);
}

// Browsers remember a failed import, and an upgraded node has other files, so only a reload helps.
const notLoaded = () => h('p.problem.spread', {role: 'alert'},
  'This part of the dashboard could not be loaded. The node is unreachable, or was upgraded.', button('Reload', () => location.reload()));

// A component that loads its module and style sheets when it is first shown.
export function lazy(importModule, exported, ...sheetNames) {
  let View;
  return class extends Component {
    async componentDidMount() {
      if (View) return;
      View = await Promise.all([importModule(), ...sheetNames.map(stylesheet)]).then(([module]) => module[exported], error => {
        console.error(error);
        return notLoaded;
      });
      this.setState({});
    }

    render(props) {
      return h('div', null, View ? h(View, props) : loading());
    }
  };
}

// For the tables of screens.js.
export const offered = (rows, props) => rows.filter(({when}) => !when || when(props));
export const panels = (rows, props) =>
  h('div', null, offered(rows, props).map(row => h(row.view, {key: `panel ${rows.indexOf(row)}`, ...props})));

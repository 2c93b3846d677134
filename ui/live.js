// Lists that stay up to date. All of them are watched over one connection, which is made anew when they are others.
import {VIEWS, ask, pathOf, request} from './api.js';

const TABLE = 'application/json;as=Table;v=v1;g=meta.k8s.io';
const PAGE_FIRST = 200;
const PAGE = 2000;
const AGAIN_MS = 2000;
const DRAW_MS = 150;

const watched = new Set();
let connection, connecting;

// Returns a function that takes bytes, and returns the lines that they complete.
export function lineReader(most = Infinity) {
  const decoder = new TextDecoder();
  let rest = '';
  return bytes => {
    const lines = (rest + decoder.decode(bytes, {stream: true})).split('\n');
    rest = lines.pop().slice(0, most);
    return lines;
  };
}

const tellReach = reached => dispatchEvent(new CustomEvent('reach', {detail: reached}));

async function connect() {
  const lists = [...watched];
  const {signal} = (connection = new AbortController());
  const params = Object.fromEntries(lists.flatMap((list, index) =>
    ['path', 'version', 'labels', 'fields', 'table'].map(name => [name + index, list[name]])));
  try {
    const reader = (await request(`${VIEWS}/watch`, {params, signal})).body.getReader();
    const linesOf = lineReader();
    tellReach(true);
    for (let chunk; !(chunk = await reader.read()).done && !signal.aborted; )
      for (const line of linesOf(chunk.value)) lists[parseInt(line)].take(JSON.parse(line.slice(line.indexOf(' '))));
  } catch {
    if (!signal.aborted) tellReach(false);
  }
  if (!signal.aborted) reconnect(AGAIN_MS);
}

// A tab that nobody looks at leaves the connection to others.
export function reconnect(delay = 30) {
  connection?.abort();
  clearTimeout(connecting);
  if (!watched.size) tellReach(true);
  else if (!document.hidden) connecting = setTimeout(connect, delay);
}
document.addEventListener('visibilitychange', () => reconnect());

// Items are objects, or with `table` their metadata and the cells that kubectl shows.
export class LiveList {
  constructor({kind, namespace, labels, fields, table}, changed) {
    Object.assign(this, {path: pathOf(kind, namespace), labels, fields, table, changed});
    this.load();
  }

  close() {
    this.closed = true;
    if (watched.delete(this)) reconnect();
  }

  itemsIn(list) {
    const items = list.rows?.map(({object, cells}) => ({metadata: object.metadata, cells})) ?? list.items ?? [];
    for (const item of items) delete item.metadata.managedFields;
    return items.map(item => [`${item.metadata.namespace}/${item.metadata.name}`, item]);
  }

  async load() {
    const items = new Map();
    const params = {labelSelector: this.labels, fieldSelector: this.fields, limit: PAGE_FIRST};
    try {
      do {
        const page = this.closed || (await ask(this.path, {params, accept: this.table && `${TABLE},application/json`}));
        if (this.closed) return;
        for (const [key, item] of this.itemsIn(page)) items.set(key, item);
        Object.assign(params, {continue: page.metadata.continue, limit: PAGE});
        Object.assign(this, {columns: page.columnDefinitions, version: page.metadata.resourceVersion, error: null});
        if (!this.items || !params.continue) Object.assign(this, {items, whole: !params.continue});
        this.changed();
      } while (params.continue);
      watched.add(this);
      reconnect();
    } catch (error) {
      this.error = error;
      if (!this.closed) this.changed();
      if (![400, 403, 404].includes(error.code)) this.loadLater();
    }
  }

  // What cannot be watched is thereby read again and again, ever more seldom.
  loadLater() {
    watched.delete(this);
    this.pause = Math.min((this.pause ?? 0) + AGAIN_MS, 10 * AGAIN_MS);
    setTimeout(() => this.load(), this.pause);
  }

  take({type, object}) {
    if (type === 'ERROR') return this.loadLater();
    for (const [key, item] of this.itemsIn(this.table ? object : {items: [object]})) {
      this.version = item.metadata.resourceVersion;
      if (type === 'DELETED') this.items.delete(key);
      else this.items.set(key, item);
    }
    this.pause = 0;
    this.drawing ??= setTimeout(() => {
      this.drawing = null;
      if (!this.closed) this.changed();
    }, DRAW_MS);
  }
}

// What the summaries of several kinds are made of.
import {kinds, may} from '../api.js';
import {Rows} from '../list.js';
import {h, hrefOf, live, section, table} from '../parts.js';

export {bytes, quantity} from '../units.js';

export const chips = texts => texts?.map(text => h('span.chip', null, text));
export const labelChips = labels => chips(Object.entries(labels ?? {}).map(label => label.join('=')));
export const lines = items => items?.filter(Boolean).map(item => h('p', null, item));
export const yesNo = value => (value ? 'Yes' : 'No');
export const outOf = (part, all) => `${part ?? 0} of ${all ?? 0}`;

// Empty columns are left out, and so is a table without rows.
export function tableSection(title, titles, rows) {
  if (!rows?.length) return false;
  const used = titles.map((_, index) => rows.some(cells => cells[index] || cells[index] === 0));
  const kept = cells => cells.filter((_, index) => used[index]);
  return section(title, table(kept(titles), rows.map(kept)));
}

// A link, if the user may follow it.
export const link = (id, namespace, name, text = name) =>
  name && (may('get', kinds.get(id), namespace, name) ? h('a', {href: hrefOf(id, namespace, name)}, text) : text);

export function meter(used, all) {
  const percent = all ? Math.round((100 * used) / all) : 0;
  return h('span.meter', null,
    h('span.bar', null, h('span', {class: percent >= 90 && 'warn', style: {width: `${Math.min(percent, 100)}%`}})), `${percent}%`);
}

// Other objects, if the user may list them: as a list with kubectl's columns, or as show(objects) draws them.
export const listSection = (title, id, source) =>
  may('list', kinds.get(id), source.namespace) && section(title, h(Rows, {kind: kinds.get(id), ...source}));
export const related = (id, source, show) => may('list', kinds.get(id), source.namespace) && live({kind: kinds.get(id), ...source}, show);

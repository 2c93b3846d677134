// The difference between two texts, line by line. It needs code.css.
import {diffArrays} from 'diff';
import {counted, h} from './parts.js';

const CONTEXT = 3;
const SEARCH_MS = 1000;

// The search for the shortest diff is quadratic. When it takes too long, the whole text counts as replaced.
function runsOf(before, after) {
  const deadline = Date.now() + SEARCH_MS;
  const comparator = (a, b) => {
    if (Date.now() > deadline) throw new RangeError();
    return a === b;
  };
  try {
    return diffArrays(before, after, {comparator});
  } catch {
    return [{removed: true, value: before}, {added: true, value: after}];
  }
}

const row = (tag, number, sign, text) => h(tag, null, h('span.muted', null, number), h('span', null, sign), h('span', null, text));

export function textDiff(before, after) {
  const runs = runsOf(...[before, after].map(text => text.replace(/\n$/, '').split('\n')));
  let number = 0;
  return h('div.card.diff', {role: 'group', 'aria-label': 'Changes', tabIndex: 0}, runs.map(({added, removed, value}, index) => {
    if (removed) return value.map(text => row('del', '', '−', text));
    if (added) return value.map(text => row('ins', ++number, '+', text));
    const rows = value.map(text => row('div', ++number, '', text));
    const leading = index > 0 ? CONTEXT : 0;
    const hidden = rows.length - leading - (index < runs.length - 1 ? CONTEXT : 0);
    if (hidden > 1) rows.splice(leading, hidden, row('div.gap', '', '⋯', counted(hidden, 'unchanged line')));
    return rows;
  }));
}

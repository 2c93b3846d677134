// What users have changed and deleted, as far as the history reaches, each with an undo.
import {idOf, kinds, may} from './api.js';
import {deed, who} from './history.js';
import {ago, asked, counted, empty, h, heading, hrefOf, section, table} from './parts.js';
import {UNDO, undoButton} from './undo.js';

const recent = (list, namespace, show) => asked({path: `${UNDO}/${list}`, params: {namespace}, every: 5000}, show);
const older = truncated => truncated && h('p.muted', null, 'Older ones are not shown.');

// A kind is unknown while its definition is deleted.
function undoOffer(item) {
  const kind = kinds.get(idOf(item));
  const verb = item.verb === 'create' ? 'delete' : item.verb.startsWith('delete') ? 'create' : 'update';
  return (!kind || may(verb, kind, item.namespace, item.name)) && undoButton({transaction: item.transaction});
}

const changeRow = item => h('li', {key: item.transaction + item.name},
  h('div.spread', null,
    h('p', null, who(item.user), ` ${deed(item)} `,
      h('a', {href: hrefOf(idOf(item), item.namespace, item.name)}, `${item.kind ?? item.resource} ${item.name}`),
      item.namespace && ` in ${item.namespace}`, item.more && `, with ${counted(item.more, 'more write')}`, ' ',
      h('span.muted', null, ago(item.time)), ' ', h('code.muted', {title: 'Its transaction'}, item.transaction.slice(0, 12))),
    undoOffer(item)),
  item.summary && h('div.difference', null, item.summary));

export const Changes = ({namespace}) => h('div', null,
  heading('Recent changes', 'What users and their tools have written, without controllers and Events.'),
  recent('changes', namespace, ({items, truncated}) => [
    items.length ? h('ol.card.rows', null, items.map(changeRow)) : h('div.card', null, empty('No user has changed anything recently.')),
    older(truncated),
  ]));

export const Deleted = ({namespace}) => h('div', null,
  heading('Recently deleted', 'Undo also brings back what was deleted with an object, such as the contents of a namespace.'),
  recent('deleted', namespace, ({items, truncated}) => [
    h('div.card', null, items.length
      ? table(['Name', 'Kind', 'Namespace', 'Deleted by', 'When', 'Action'],
        items.map(item => [item.name, item.kind, item.namespace, who(item.user), ago(item.time), undoOffer(item)]))
      : empty('No user has deleted anything that is still missing.')),
    older(truncated),
  ]));

export const Deletion = ({kind, namespace, name}) => recent('deleted', namespace, ({items}) => {
  const own = items.find(item => idOf(item) === kind.id && item.name === name);
  const item = own ?? items.find(other => other.resource === 'namespaces' && other.name === namespace);
  return item && section('Deleted', h('ul.rows', null, h('li', null, h('div.spread', null,
    h('p', null, who(item.user), own ? ' deleted it ' : ' deleted its namespace ', ago(item.time)), undoOffer(item)))));
});

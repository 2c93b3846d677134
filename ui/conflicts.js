// Changes that lost in a merge, beside what stays.
import {kindOf, may, pathOf, request} from './api.js';
import {replaced, same} from './fields.js';
import {deed, rewrite, who} from './history.js';
import {ago, button, byText, empty, h, heading, linkTo, live, number} from './parts.js';

const MOST = 50;
const parsed = text => (text === undefined ? undefined : JSON.parse(text));

// A Conflict has no values of Secrets and cuts long ones. One that points out of its namespace is not the cluster's.
function canBeTaken({metadata, object, losses = []}) {
  try {
    losses.forEach(loss => [loss.winner, loss.loser].map(parsed));
  } catch {
    return false;
  }
  const kind = kindOf(object);
  const near = metadata.namespace === 'kube-system' || (kind?.namespaced && metadata.namespace === object.namespace);
  return losses.length > 0 && kind && kind.id !== 'secrets' && near && may('update', kind, object.namespace, object.name);
}

function takeLost({object, losses}) {
  const take = (now, {path, winner, loser}) => replaced(now, path, value => {
    if (same(value, parsed(winner)) || same(value, parsed(loser))) return parsed(loser);
    throw new Error(`${path} has been changed again since the merge.`);
  });
  const path = pathOf({...kindOf(object), apiVersion: object.apiVersion}, object.namespace, object.name);
  return rewrite(path, now => losses.reduce(take, now));
}

function sideBySide(kind, conflict) {
  const {metadata, object = {}, losses = [], user, time, reason} = conflict;
  const closable = may('delete', kind, metadata.namespace, metadata.name);
  const close = async text => {
    if (closable) await request(pathOf(kind, metadata.namespace, metadata.name), {method: 'DELETE'});
    return text;
  };
  const side = (title, which, action) => h('div.side', {role: 'group', 'aria-label': title},
    h('h3', null, title),
    losses.map(loss => h('div', null, h('code.muted', null, loss.path), h('pre', null, loss[which] ?? '(absent)'))),
    action);
  const take = () => takeLost(conflict).then(() => close('The lost change is in effect now.'));
  return h('article.card.conflict', {key: metadata.uid},
    h('h2', null, linkTo(object), object.namespace && h('span.muted', null, ` in ${object.namespace}`)),
    h('p.muted', null, who(user), ` ${deed(conflict)} it `, ago(time), ' on the side that was rolled back', reason ? `: ${reason}` : '.'),
    !losses.length ? closable && button('Dismiss', () => close('Dismissed.')) : h('div.sides', null,
      side('Current value', 'winner', closable && button('Keep this value', () => close('The current value is kept.'))),
      side('Lost value', 'loser', canBeTaken({...conflict, object}) && button('Apply this value', take))));
}

export const Conflicts = ({kind, namespace}) => h('div', null,
  heading('Conflicts', 'When both sides of a partition change the same field, only one value is kept. You can apply the other one instead.'),
  live({kind, namespace}, all => [
    all.sort((a, b) => byText(b.time, a.time)).slice(0, MOST).map(conflict => sideBySide(kind, conflict)),
    !all.length && h('div.card', null, empty('No conflicts.')),
    all.length > MOST && empty(`${number(all.length - MOST)} older ones are shown when these are resolved.`),
  ]));

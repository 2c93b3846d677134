// What the chain knows of an object: its changes, who set each field, and the way back.
import {VIEWS, ask, may, pathOf, write} from './api.js';
import {checkExact, differences, same, undone} from './fields.js';
import {ago, asked, button, empty, h, table} from './parts.js';
import {undoButton} from './undo.js';

const IDENTITY = /^(kind|apiVersion|metadata\.(namespace|uid|creationTimestamp))$/;
const DONE = {create: 'created', delete: 'deleted', deletecollection: 'deleted', undo: 'undid a change to', apply: 'applied',
  scale: 'scaled', binding: 'scheduled', status: 'updated the status of'};
export const deed = ({verb, subresource}) => DONE[subresource] ?? DONE[verb] ?? 'changed';
export const who = user => h('strong', {title: user}, user?.replace('system:serviceaccount:kube-system:', '') ?? 'Somebody');
export const isController = user => /^system:(node:|kube-|apiserver|katena|serviceaccount:kube-system:)/.test(user);
export const shown = value => (typeof value === 'string' && value ? value : JSON.stringify(value));

// Writes what change makes of an object, again if somebody else was faster. False: it is so already.
export async function rewrite(path, change, tries = 3) {
  const now = await ask(path);
  const next = checkExact(change(now));
  if (same(now, next)) return false;
  return write('PUT', path, next).catch(error =>
    (error.code === 409 && tries > 1 ? rewrite(path, change, tries - 1) : Promise.reject(error)));
}

function withVersions({kind: {group, resource}, namespace, name, object}, show) {
  const version = object.metadata.resourceVersion;
  return asked({path: `${VIEWS}/history`, params: {group, resource, namespace, name}, version}, show);
}

const difference = ({path, before, after}) =>
  h('div.difference', null,
    h('span.muted', null, path),
    before !== undefined && h('del', null, shown(before)),
    before !== undefined && after !== undefined && h('span.muted', null, '→'),
    after !== undefined && h('ins', null, shown(after)));

function change({kind, namespace, name}, version, older) {
  const comparable = version.object && version.object.apiVersion === older?.object?.apiVersion;
  const revert = async () => {
    const path = pathOf({...kind, apiVersion: version.object.apiVersion}, namespace, name);
    return (await rewrite(path, now => undone(now, older.object, version.object))) ? 'Reverted.' : 'That change is already reverted.';
  };
  const undoable = !isController(version.user) && ['', 'scale'].includes(version.subresource) && may('update', kind, namespace, name);
  return h('li', {key: version.id},
    h('div.spread', null,
      h('p', null, who(version.user), ` ${deed(version)} it `, h('span.muted', null, ago(version.timeUs / 1000)), ' ',
        h('code.muted', {title: 'Its transaction'}, version.id.slice(0, 12))),
      undoable && h('div.actions', null,
        comparable && button('Revert only this object', revert, 'quiet'), undoButton({transaction: version.id}))),
    comparable && differences(older.object, version.object).map(difference));
}

export const History = subject => withVersions(subject, ({versions, whole, incomplete}) =>
  h('ol.card.rows', null,
    versions.map((version, index) => change(subject, version, versions[index + 1])),
    !whole && h('li.muted', null, incomplete ? `Earlier changes are missing: ${incomplete}.` : 'Earlier changes are not shown.')));

export const Fields = subject => withVersions(subject, ({versions, whole}) => {
  if (!versions[0]?.object) return h('div.card', null, empty('Its fields are encrypted at rest, or were set too long ago.'));
  const changed = versions.map((version, index) =>
    new Set(differences(versions[index + 1]?.object, version.object).map(({path}) => path)));
  const rows = differences(undefined, versions[0].object).filter(({path}) => !IDENTITY.test(path)).map(({path, after}) => {
    const version = versions[changed.findIndex(paths => paths.has(path))];
    const known = version && (whole || version !== versions.at(-1));
    return [h('code.muted', null, path), h('code', null, shown(after)), known ? who(version.user) : '–',
      known ? ago(version.timeUs / 1000) : 'earlier'];
  });
  return h('div.card', null, table(['Field', 'Value', 'Set by', 'When'], rows));
});

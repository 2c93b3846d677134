// Locked objects: a screen that lists them, and a panel on each. Signing needs a private key, so it is left to the command line.
import {idOf} from './api.js';
import {asked, empty, facts, h, heading, hrefOf, table} from './parts.js';

const LOCKS = '/katena/v1/locks';
const RECOVERY = new Map([['none', 'None'], ['admin', 'Any user who may lock it']]);

const did = text => h('p', null, h('code', {style: {overflowWrap: 'anywhere'}}, text));
const signatures = ({threshold, keys}) => `${threshold} of ${keys.length}`;
const recovery = lock => RECOVERY.get(lock.recovery) ?? did(lock.recovery);

const row = lock => [
  h('a', {href: hrefOf(idOf(lock), lock.namespace, lock.name)}, `${idOf(lock)}/${lock.name}`),
  lock.namespace, signatures(lock), lock.keys.map(did), recovery(lock),
];

export const Locks = ({namespace}) => asked({path: LOCKS, params: {namespace}, every: 5000}, ({items}) => [
  heading('Locks', 'These objects can be changed or deleted only with the signatures of their keys.'),
  h('div.card', null, items.length ? table(['Object', 'Namespace', 'Signatures', 'Keys', 'Recovery'], items.map(row))
    : empty(['No object is locked. Lock one with ', h('code', null, 'katena lock KIND/NAME --key KEY'), '.'])),
]);

export const LockPanel = ({object: {metadata}}) =>
  asked({path: LOCKS, params: {uid: metadata.uid}, version: metadata.resourceVersion, quiet: true}, ({items: [lock]}) => lock && h('section', null,
    h('h2', null, 'Lock'),
    facts({
      'Locked by': lock.keys.map(did),
      'Signatures needed': signatures(lock),
      Recovery: recovery(lock),
      'Change it with': h('code', null, 'katena apply -f FILE --key KEY'),
    })));

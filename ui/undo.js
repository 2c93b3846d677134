// Undo: shows the node's plan in a dialog, and has the node carry it out.
import {ask} from './api.js';
import {closeButton, confirmDialog, dialogButtons, openDialog} from './dialog.js';
import {ago, button, counted, h, notify, state, table} from './parts.js';

export const UNDO = '/katena/v1/undo';
const STEPS_MAX = 200;
const ACTIONS = {
  conflict: ['Conflict', 'bad'],
  lost: ['Cannot restore', 'bad'],
  wait: ['Terminating', 'warn'],
  delete: ['Delete', 'warn'],
  bind: ['Bind', 'good'],
  revert: ['Revert', 'good'],
  create: ['Restore', 'good'],
};

const post = (name, body) => ask(`${UNDO}/${name}`, {method: 'POST', body});
const nameOf = ({kind, namespace, name}) => `${kind} ${namespace ? `${namespace}/` : ''}${name}`;
const lacksData = step => ['gone', 'unknown'].includes(step.volume);
const urgency = step => (lacksData(step) || step.conflicts ? -1 : Object.keys(ACTIONS).indexOf(step.action));

function showPlan({change, steps, derived, resumed, waiting, warning}) {
  const rows = [...steps].sort((a, b) => urgency(a) - urgency(b)).slice(0, STEPS_MAX).map(step =>
    [state(...(lacksData(step) ? ['No data', 'bad'] : ACTIONS[step.action])), nameOf(step), step.message]);
  const left = Object.entries(derived).map(([kind, count]) => `${kind} (${count})`).join(', ');
  return [
    h('p.muted', null, 'The change ', h('code', null, change.transaction.slice(0, 12)), change.user && ` by ${change.user}`, ', ',
      ago(change.time), '.', resumed && ' An earlier undo of it was interrupted.'),
    rows.length ? table(['Step', 'Object', 'Details'], rows) : !resumed && h('p', null, 'There is nothing to undo.'),
    steps.length > rows.length && h('p.muted', null, `and ${counted(steps.length - rows.length, 'more object')}`),
    warning && h('p.problem', null, `Warning: ${warning}.`),
    waiting ? h('p', null, 'A deletion cannot be stopped. Try again when these objects are gone.')
      : left && h('p.muted', null, `Left to their controllers: ${left}`),
  ];
}

async function apply(plan) {
  const {steps, session, complete} = await post('apply', plan.request);
  const failed = steps.filter(step => step.error);
  const report = (list, member) => list.slice(0, 3).map(step => ` ${nameOf(step)}: ${step[member]}.`).join('');
  if (failed.length) throw new Error(`${counted(failed.length, 'step')} failed.${report(failed, 'error')} Start the undo again to finish it.`);
  const unrecorded = await post('finish', {session}).then(() => '', error => ` It could not be recorded as finished: ${error.message}`);
  return (complete ? 'Undone.' : 'Undone, except for what the plan named.') + report(steps.filter(step => step.note), 'note') + unrecorded;
}

// target: {transaction: ID}, or {object: {group, resource, namespace, name}} for the last change that a user made to it.
// Resolves to a notice, or to undefined if nothing was written.
export async function undo(target) {
  notify('Reading the history…');
  const {hash} = location;
  const plan = await post('plan', target);
  if (location.hash !== hash || document.querySelector('dialog[open]')) return; // left the screen, or clicked twice
  const title = 'Undo a change', body = showPlan(plan), danger = plan.steps.some(step => step.action === 'delete');
  notify('');
  if (plan.writes) return confirmDialog({title, body, action: 'Carry out', danger, wide: true, run: () => apply(plan)});
  return openDialog(title, close => [h('div.stack', null, body), dialogButtons(closeButton(close, 'Close'))], {wide: true});
}

export const undoButton = (target, text = 'Undo', look) => button(text, () => undo(target), look);

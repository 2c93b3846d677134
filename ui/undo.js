// Undo: shows the node's plan in a dialog, has the node carry it out, and waits for the workloads.
import {ask} from './api.js';
import {closeButton, confirmDialog, dialogButtons, openDialog} from './dialog.js';
import {ago, button, counted, h, notify, sleep, state, table} from './parts.js';

export const UNDO = '/katena/v1/undo';
const STEPS_MAX = 200;
const POLL_MS = 1500;
const PATIENCE_MS = 120000; // without progress
const ACTIONS = {
  conflict: ['Conflict', 'bad'],
  lost: ['Cannot restore', 'bad'],
  stale: ['Keeps the change', 'bad'],
  wait: ['Terminating', 'warn'],
  delete: ['Delete', 'warn'],
  replace: ['Replace', 'warn'],
  bind: ['Bind', 'good'],
  revert: ['Revert', 'good'],
  create: ['Restore', 'good'],
};

const post = (name, body) => ask(`${UNDO}/${name}`, {method: 'POST', body});
const nameOf = ({kind, namespace, name}) => (name ? `${kind} ${namespace ? `${namespace}/` : ''}${name}` : kind);
const lacksData = step => ['gone', 'unknown'].includes(step.volume);
const urgency = step => (lacksData(step) || step.conflicts ? -1 : Object.keys(ACTIONS).indexOf(step.action));

function showPlan({change, steps: objects, pods = [], derived, resumed, waiting, warning}) {
  const steps = [...objects, ...pods];
  const rows = steps.sort((a, b) => urgency(a) - urgency(b)).slice(0, STEPS_MAX).map(step =>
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

const report = (list, member) => list.slice(0, 3).map(item => ` ${nameOf(item)}: ${item[member]}.`).join('');

async function apply(plan) {
  const result = await post('apply', plan.request);
  const failed = result.steps.filter(step => step.error);
  if (failed.length) throw new Error(`${counted(failed.length, 'step')} failed.${report(failed, 'error')} Start the undo again to finish it.`);
  return result;
}

// Updates the result. Pods are replaced only while this asks, so the browser warns before the tab is closed.
async function recover(result) {
  const warn = event => event.preventDefault();
  addEventListener('beforeunload', warn);
  for (let least = Infinity, progress = Date.now(); result.recovering && Date.now() - progress < PATIENCE_MS; ) {
    notify(`Waiting for the workloads.${report(result.workloads ?? [], 'message')}`);
    if (result.recovered === false) await sleep(POLL_MS);
    const failure = error => ({error, recovered: false, recovering: ![401, 403, 404].includes(error.code)});
    Object.assign(result, {error: null}, await post('recover', result.request).catch(failure));
    if (result.remaining < least) [least, progress] = [result.remaining, Date.now()];
  }
  removeEventListener('beforeunload', warn);
  return result;
}

async function finish({steps, workloads, session, complete, recovered, error}) {
  if (recovered === false) {
    const why = error ? `could not be checked: ${error.message}` : `have not recovered.${report(workloads.filter(one => one.state !== 'unchanged'), 'message')}`;
    throw new Error(`The objects are written, but the workloads ${why} Start the undo again to continue.`);
  }
  const unrecorded = await post('finish', {session}).then(() => '', ({message}) => ` It could not be recorded as finished: ${message}`);
  const ready = complete && workloads?.length === 0 ? ' The affected workloads are ready.' : report(workloads ?? [], 'message');
  return (complete ? 'Undone.' : 'Undone, except for what the plan named.') + ready + report(steps.filter(step => step.note), 'note') + unrecorded;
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
  if (!plan.writes) return openDialog(title, close => [h('div.stack', null, body), dialogButtons(closeButton(close, 'Close'))], {wide: true});
  const result = await confirmDialog({title, body, action: 'Carry out', danger, wide: true, run: () => apply(plan)});
  return result && finish(await recover(result));
}

export const undoButton = (target, text = 'Undo', look) => button(text, () => undo(target), look);

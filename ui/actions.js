// What can be done to an object, on its own screen or to several that are selected in a list.
import {ask, kinds, may, patch, pathOf, request, write} from './api.js';
import {batchDialog} from './batch.js';
import {confirmDialog, openDialog} from './dialog.js';
import {checkExact} from './fields.js';
import {Component, button, counted, doing, h, lazy} from './parts.js';

const JOB_PREFIX_MAX = 50; // a Job's name has at most 63 characters
const DELETION = {
  namespaces: 'Everything in a namespace is deleted with it, including its volume claims.',
  nodes: 'This deletes only the Node object. To take a machine out of the cluster, drain it and run "katena node remove".',
  persistentvolumeclaims: 'The volume of a claim is also deleted, unless its reclaim policy is Retain.',
  'customresourcedefinitions.apiextensions.k8s.io': 'All objects of a kind are deleted with its definition.',
  pods: 'Disruption budgets do not apply. A pod that has a controller is replaced.',
};

const allowed = (verb, part) => ({kind, namespace, name}) => may(verb, kind, namespace, name, part);
const mayCreate = (id, {namespace}) => may('create', kinds.get(id), namespace);
const patchSpec = spec => ({path}, session) => write('PATCH', path, {spec}, 'application/merge-patch+json', {session});

function restart(subject, session) {
  const annotations = {'kubectl.kubernetes.io/restartedAt': new Date().toISOString()};
  return patchSpec({template: {metadata: {annotations}}})(subject, session);
}

// As `kubectl create job --from=cronjob/NAME` does.
async function runNow({path, namespace, name}, session) {
  const {apiVersion, kind, metadata: {uid}, spec: {jobTemplate}} = checkExact(await ask(path));
  const metadata = {
    generateName: `${name.slice(0, JOB_PREFIX_MAX).replace(/\.$/, '')}-manual-`,
    labels: jobTemplate.metadata?.labels,
    annotations: {...jobTemplate.metadata?.annotations, 'cronjob.kubernetes.io/instantiate': 'manual'},
    ownerReferences: [{apiVersion, kind, name, uid, controller: true}],
  };
  await write('POST', pathOf(kinds.get('jobs.batch'), namespace), {metadata, spec: jobTemplate.spec}, undefined, {session});
}

const remove = ({path, object}, session) =>
  request(path, {method: 'DELETE', session, body: {preconditions: {uid: object.metadata.uid}, propagationPolicy: 'Background'}});

// of: the kinds that have the action. permitted(subject): RBAC allows it. fits(object): it makes sense in this state.
// It has either a `dialog` of its own, or run(subject, session), which may only use the metadata of the object.
const ACTIONS = [
  {title: 'Restart', of: ['deployments.apps', 'statefulsets.apps', 'daemonsets.apps'], permitted: allowed('patch'),
    fits: ({spec}) => !spec.paused, run: restart, done: 'Restarted'},
  {title: 'Run now', of: ['cronjobs.batch'], permitted: subject => allowed('get')(subject) && mayCreate('jobs.batch', subject),
    run: runNow, done: 'Started'},
  {title: 'Suspend', of: ['cronjobs.batch'], permitted: allowed('patch'), fits: ({spec}) => !spec.suspend,
    run: patchSpec({suspend: true}), done: 'Suspended'},
  {title: 'Resume', of: ['cronjobs.batch'], permitted: allowed('patch'), fits: ({spec}) => spec.suspend,
    run: patchSpec({suspend: false}), done: 'Resumed'},
  {title: 'Cordon', of: ['nodes'], permitted: allowed('patch'), fits: ({spec}) => !spec?.unschedulable,
    run: patchSpec({unschedulable: true}), done: 'Cordoned'},
  {title: 'Uncordon', of: ['nodes'], permitted: allowed('patch'), fits: ({spec}) => spec?.unschedulable,
    run: patchSpec({unschedulable: null}), done: 'Uncordoned'},
  {title: 'Drain', of: ['nodes'], dialog: lazy(() => import('./drain.js'), 'Drain'),
    permitted: subject => allowed('patch')(subject) && subject.pods && may('create', subject.pods.kind, '', null, 'eviction')},
  {title: 'Migrate', of: ['pods'], dialog: lazy(() => import('./migrate.js'), 'Migrate'), fits: ({status}) => status.phase === 'Running',
    permitted: subject => allowed('delete')(subject) && mayCreate('moves.katena.io', subject)},
  {title: 'Delete', permitted: allowed('delete'), run: remove, done: 'Deleted', leaves: true,
    caution: kind => DELETION[kind.id] ?? 'Dependent objects are also deleted.'},
];

const actionsOf = subject => ACTIONS.filter(({of, permitted}) => (!of || of.includes(subject.kind.id)) && permitted(subject));

// ---- on one object ----

class Scale extends Component {
  render({path, replicas}, {typed}) {
    const onSubmit = doing(async () => {
      await patch(path, {spec: {replicas: Number(typed ?? replicas)}});
      this.setState({typed: undefined});
      return `Scaled to ${typed ?? replicas}.`;
    });
    const onInput = event => this.setState({typed: event.target.value});
    return h('form.joined', {onSubmit},
      h('input', {type: 'number', min: 0, required: true, 'aria-label': 'Replicas', value: typed ?? replicas, onInput}),
      h('button', null, 'Scale'));
  }
}

// A new screen clears the notice, so the caller has to wait for it.
const goTo = hash => new Promise(arrived => {
  addEventListener('hashchange', arrived, {once: true});
  location.hash = hash;
});

async function perform({title, dialog, caution, run, done, leaves}, subject) {
  const {kind, name} = subject;
  const what = `${kind.kind} ${name}`;
  if (dialog) return openDialog(`${title} ${what}`, close => h(dialog, {...subject, close}));
  const here = location.hash;
  const finish = async () => {
    await run(subject);
    if (leaves && location.hash === here) await goTo(`#/${kind.id}`);
    return `${done} ${what}.`;
  };
  return caution ? confirmDialog({title: `${title} ${what}?`, body: caution(kind), action: title, danger: true, run: finish}) : finish();
}

// The second click of a double click would start a second Job, or take a cordon back.
const once = action => event => (event.detail > 1 ? undefined : action());

export const objectActions = subject => [
  subject.kind.parts.includes('scale') && allowed('patch', 'scale')(subject) &&
    h(Scale, {path: `${subject.path}/scale`, replicas: subject.object.spec?.replicas}),
  actionsOf(subject).filter(({fits}) => !fits || fits(subject.object))
    .map(action => button(action.title, once(() => perform(action, subject)), action.caution && 'danger')),
];

// ---- on the rows of a list ----

function subjectOf(kind, object) {
  const {namespace = '', name} = object.metadata;
  return {kind, namespace, name, object, path: pathOf(kind, namespace, name)};
}

export const hasBulkActions = (kind, row) => actionsOf(subjectOf(kind, row)).some(action => action.run);

// Buttons for what may be done to all of the rows. finished(rows) gets those for which it has succeeded.
export function bulkActions(kind, rows, finished) {
  const subjects = rows.map(row => subjectOf(kind, row));
  const some = count => (count === 1 ? counted(1, kind.kind) : `${count} ${kind.title}`);
  const performAll = async ({title, caution, run, done}) => {
    const steps = subjects.map(subject => ({...subject, title: subject.name, run: session => run(subject, session)}));
    const succeeded = await batchDialog({title: `${title}: ${some(rows.length)}`, note: caution?.(kind), action: title, danger: caution, steps});
    if (!succeeded.length) return;
    finished(succeeded.map(step => step.object));
    return `${done} ${some(succeeded.length)}.`;
  };
  return actionsOf(subjects[0]).filter(({run, permitted}) => run && subjects.every(permitted))
    .map(action => button(action.title, () => performAll(action), action.caution && 'danger'));
}

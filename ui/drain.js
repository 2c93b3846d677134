// Drains a node as kubectl does: cordons it, evicts its pods, and retries while a disruption budget refuses.
import {ask, kinds, newSession, pathOf, request, write} from './api.js';
import {stepRow} from './batch.js';
import {closeButton, dialogButtons} from './dialog.js';
import {Component, checkbox, counted, h, problem, sleep, state} from './parts.js';

const ROUND_MS = 2000;

const controllerOf = pod => pod.metadata.ownerReferences?.find(owner => owner.controller);
const finished = pod => ['Succeeded', 'Failed'].includes(pod.status.phase);
const stays = pod => pod.metadata.annotations?.['kubernetes.io/config.mirror'] || (controllerOf(pod)?.kind === 'DaemonSet' && !finished(pod));

// What the user has to accept, like kubectl's --force and --delete-emptydir-data.
const RISKS = [
  {has: pod => !controllerOf(pod), note: 'No controller will replace it.', consent: 'Evict pods that have no controller'},
  {has: pod => pod.spec.volumes?.some(volume => volume.emptyDir), note: 'It has emptyDir data.', consent: 'Delete emptyDir data'},
];
const risksOf = pod => RISKS.filter(risk => !finished(pod) && risk.has(pod));

// Resolves to the progress of the pod.
async function evict({metadata: {namespace, name, uid, deletionTimestamp}}, options) {
  const body = {apiVersion: 'policy/v1', kind: 'Eviction', metadata: {namespace, name}, deleteOptions: {preconditions: {uid}}};
  try {
    if (!deletionTimestamp) await request(pathOf(kinds.get('pods'), namespace, name, 'eviction'), {method: 'POST', body, ...options});
  } catch ({code, message, causes}) {
    const why = [message, ...(causes ?? []).map(cause => cause.message)].join(' ');
    if (code !== 404) return {status: code === 429 ? state('Waiting', 'warn') : state('Refused', 'bad'), why};
  }
  return {status: state('Terminating'), why: ''};
}

export class Drain extends Component {
  state = {phase: 'plan'};
  accepted = new Set();
  progress = new Map(); // by uid
  stop = new AbortController();

  componentDidMount() {
    this.podsToEvict().then(pods => this.setState({pods}), error => this.setState({error}));
  }

  componentWillUnmount() {
    this.stop.abort();
  }

  async podsToEvict() {
    const {kind, fields} = this.props.pods;
    return (await ask(pathOf(kind), {params: {fieldSelector: fields}, signal: this.stop.signal})).items.filter(pod => !stays(pod));
  }

  // Resolves to whether all of the pods have left. Later ones tolerate the cordon, and would only come back.
  async round(pods, options) {
    const present = new Map((await this.podsToEvict()).map(pod => [pod.metadata.uid, pod]));
    for (const {metadata: {uid}} of pods) this.progress.set(uid, present.has(uid) ? await evict(present.get(uid), options) : {done: true});
    this.setState({error: null});
    return pods.every(pod => !present.has(pod.metadata.uid));
  }

  async drain() {
    const options = {session: newSession(), signal: this.stop.signal};
    this.setState({phase: 'draining', error: null});
    await write('PATCH', this.props.path, {spec: {unschedulable: true}}, 'application/merge-patch+json', options);
    const pods = await this.podsToEvict();
    this.setState({pods});
    if (!pods.flatMap(risksOf).every(risk => this.accepted.has(risk)))
      throw new Error('The node is cordoned, but it has new pods that need your consent.');
    while (!options.signal.aborted && !(await this.round(pods, options).catch(error => this.setState({error})))) {
      await sleep(ROUND_MS);
      // An eviction migrates a pod only from a cordoned node.
      const node = await ask(this.props.path, options).catch(() => null);
      if (node && !node.spec?.unschedulable) throw new Error('The drain has stopped, because the node was uncordoned.');
    }
    this.setState({phase: 'drained'});
  }

  row(pod) {
    const {name, namespace, uid} = pod.metadata;
    const {status, done, why = risksOf(pod).map(risk => risk.note).join(' ')} = this.progress.get(uid) ?? {};
    return stepRow({title: name, namespace, status, done, detail: h('p.muted', null, why)});
  }

  consent(risk) {
    const onChange = ({target}) => this.accepted[target.checked ? 'add' : 'delete'](risk);
    return checkbox(risk.consent, {required: true, checked: this.accepted.has(risk), onChange});
  }

  render({name, close}, {phase, pods, error}) {
    const onSubmit = event => {
      event.preventDefault();
      this.drain().catch(error => this.setState({phase: 'plan', error}));
    };
    const words = {
      plan: pods && `This cordons the node and evicts ${counted(pods.length, 'pod')}, as far as disruption budgets allow. ` +
        'Pods that are set up for live migration are migrated instead. Static pods and those of DaemonSets stay.',
      draining: 'Draining. If you close this dialog, the drain stops and the node stays cordoned.',
      drained: `${name} is drained. Uncordon it to let it run pods again.`,
    };
    return h('form', {onSubmit},
      h('div.stack', null,
        h('p', {role: 'status'}, words[phase]),
        problem(error),
        pods?.length > 0 && h('ul.card.rows.steps', {tabIndex: 0, 'aria-label': 'Pods'}, pods.map(pod => this.row(pod))),
        phase === 'plan' && [...new Set(pods?.flatMap(risksOf))].map(risk => this.consent(risk))),
      dialogButtons(
        closeButton(close, {plan: 'Cancel', draining: 'Stop', drained: 'Close'}[phase]),
        phase === 'plan' && pods && h('button.primary.danger', null, 'Drain')));
  }
}

// A dialog that lists several changes, makes them one after another, and shows how each one went.
import {newSession} from './api.js';
import {closeButton, dialogButtons, openDialog} from './dialog.js';
import {Component, h, notify, number, state} from './parts.js';

class Batch extends Component {
  session = newSession();

  componentWillUnmount() {
    this.closed = true;
  }

  // Another run repeats only what has not succeeded.
  async run() {
    const {steps, ordered, close} = this.props;
    if (this.state.busy) return;
    this.setState({busy: true});
    for (const step of steps.filter(({done}) => !done)) {
      await (step.settled = step.run(this.session).then(() => Object.assign(step, {done: true, error: null}), error => (step.error = error)));
      // After the caller's own notice, which would replace this one.
      if (this.closed && step.error) setTimeout(() => notify(`${step.title}: ${step.error.message}`, true));
      if (this.closed) return;
      this.setState({});
      if (step.error && ordered) break;
    }
    if (steps.every(({done}) => done)) close();
    else this.setState({busy: false, failed: true});
  }

  render({steps, note, action, danger, close}, {busy, failed}) {
    const progress = `${number(steps.filter(({done}) => done).length)} of ${number(steps.length)} done`;
    return h('div', null,
      h('div.stack', null, note && h('p', null, note), h('ul.card.rows.steps', {tabIndex: 0, 'aria-label': 'Objects'}, steps.map(stepRow))),
      dialogButtons(
        h('span.muted', {role: 'status'}, (busy || failed) && progress),
        closeButton(close, busy ? 'Stop' : failed ? 'Close' : 'Cancel'),
        h('button.primary', {class: danger && 'danger', 'aria-busy': busy && 'true', onClick: () => this.run()}, failed ? 'Retry' : action)));
  }
}

export const stepRow = ({title, namespace, status, detail, done, error}) =>
  h('li', null,
    h('div.spread', null,
      h('span', null, title, namespace && h('span.muted', null, ` in ${namespace}`)),
      done ? state('Done', 'good') : error ? state('Failed', 'bad') : status),
    error ? h('p.muted', null, error.message) : !done && detail);

// steps: [{title, namespace, status, detail, run(session)}]. With `ordered`, a failure stops the rest.
// Resolves to the steps that have succeeded.
export async function batchDialog({title, wide, ...props}) {
  await openDialog(title, close => h(Batch, {...props, close}), {wide});
  await Promise.all(props.steps.map(step => step.settled)); // one may have been under way when the user stopped
  return props.steps.filter(({done}) => done);
}

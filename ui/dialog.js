// Modal dialogs. The browser's <dialog> keeps the focus inside, closes on Escape, and returns the focus afterwards.
import {render} from 'preact';
import {Component, h, notify, problem} from './parts.js';

// Shows the elements that content(close) returns. Resolves to the argument of close, or to undefined if the user
// presses Escape or leaves the screen. Components inside are unmounted then.
export function openDialog(title, content, {wide = false} = {}) {
  const dialog = Object.assign(document.createElement('dialog'), {className: wide ? 'card wide' : 'card'});
  dialog.setAttribute('aria-label', title);
  document.body.append(dialog);
  return new Promise(resolve => {
    const listeners = new AbortController();
    const close = result => {
      if (listeners.signal.aborted) return;
      listeners.abort();
      dialog.close();
      const controls = dialog.querySelectorAll('input, select, textarea');
      render(null, dialog, dialog.firstChild);
      for (const control of controls) control.remove(); // or Preact 8 reuses them in the next dialog, with their values
      dialog.remove();
      resolve(result);
    };
    for (const [target, type] of [[dialog, 'close'], [window, 'hashchange'], [window, 'signedout']])
      target.addEventListener(type, () => close(), {signal: listeners.signal});
    render(h('div', null, h('h2', null, title), content(close)), dialog);
    dialog.showModal();
    dialog.scrollTop = 0;
  });
}

export const dialogButtons = (...buttons) => h('div.actions.buttons', null, buttons);
export const closeButton = (close, text = 'Cancel') => h('button', {type: 'button', onClick: () => close()}, text);

// The form of confirmDialog. It calls close with the result of submit(values), or with nothing when it is cancelled.
export class Confirmation extends Component {
  componentWillUnmount() {
    this.closed = true;
    this.base.reset(); // Preact 8 reuses the controls, with their values
  }

  async submit(event) {
    event.preventDefault();
    if (this.state.busy) return;
    const values = Object.fromEntries(new FormData(event.target));
    this.setState({busy: true, error: null});
    await this.props.submit(values).then(this.props.close,
      error => (this.closed ? notify(error.message, true) : this.setState({busy: false, error})));
  }

  render({body, action, danger, close}, {busy, error}) {
    return h('form', {onSubmit: event => this.submit(event)},
      h('div.stack', null, body, problem(error)),
      dialogButtons(closeButton(close), h('button.primary', {class: danger && 'danger', 'aria-busy': busy && 'true'}, action)));
  }
}

// Asks before an action. The button `action` calls run with the values of the named inputs in `body`. If that throws,
// the dialog shows the error and stays open. Resolves to the result of run, or to undefined if it was cancelled.
// A request cannot be taken back, so if the dialog is closed during run, its result or error still reaches the caller.
export async function confirmDialog({title, body, action, run, danger, wide}) {
  let running;
  const submit = values => (running = Promise.resolve(values).then(run).finally(() => (running = undefined)));
  return (await openDialog(title, close => h(Confirmation, {body, action, danger, submit, close}), {wide})) ?? running;
}

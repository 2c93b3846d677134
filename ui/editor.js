// An object as YAML. The API writes and reads that, so the page needs no parser and has the API's messages.
import {may, request, write} from './api.js';
import {Component, button, h, problem} from './parts.js';

const YAML = 'application/yaml';
const MANAGED = /(^metadata:\n(?: .*\n|\n)*?) {2}managedFields:\n(?: {2}[- ].*\n)*/m;
const VERSION = /^ {2}resourceVersion: "\d+"$/m;
const STATUS = /^status:.*\n(?: .*\n|\n)*/m;

const statement = text => text.replace(VERSION, '').replace(STATUS, '');

export class Editor extends Component {
  componentDidMount() {
    this.base.querySelector('textarea').spellcheck = false; // some browsers send away what they check
    this.load();
  }

  async read() {
    return (await (await request(this.props.path, {accept: YAML})).text()).replace(MANAGED, '$1');
  }

  async load() {
    this.setState(await this.read().then(text => ({text, original: text, error: null}), error => ({error})));
  }

  async save() {
    const {path, kind} = this.props;
    let {text, original} = this.state;
    try {
      const now = await this.read();
      // That only its status has changed meanwhile is no conflict.
      if (kind.parts.includes('status') && statement(now) === statement(original))
        text = text.replace(VERSION, now.match(VERSION)?.[0] ?? '$&');
      const warnings = (await write('PUT', path, text, YAML)).headers.get('Warning');
      await this.load();
      return warnings ? `Saved, with warnings: ${warnings.replaceAll('299 - ', '')}` : 'Saved.';
    } catch (error) {
      this.setState({error});
    }
  }

  render({kind, namespace, name}, {text = '', original = '', error}) {
    const writable = may('update', kind, namespace, name);
    const onInput = event => this.setState({text: event.target.value});
    return h('div', null,
      h('div.actions.toolbar', null,
        writable && button('Save', () => this.save(), 'primary'),
        button(text === original ? 'Reload' : 'Discard', () => this.load())),
      problem(error),
      h('textarea.card.pane', {key: 'text', 'aria-label': 'YAML', wrap: 'off', autocapitalize: 'off', readOnly: !writable, value: text, onInput}));
  }
}

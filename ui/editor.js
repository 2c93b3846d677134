// Edits an object as YAML. Before saving, it shows the result of a dry run, which includes defaults and admission.
import {may} from './api.js';
import {codeArea, drafts} from './code.js';
import {confirmDialog} from './dialog.js';
import {Component, button, h, notify, problem, warning} from './parts.js';
import {textDiff} from './textdiff.js';
import {comparable, readYaml, withCountersOf, writeYaml} from './yamltext.js';

const CONFLICT = 'Not saved: someone else has changed the object since you opened it. Copy your changes, discard, and make them again.';

export class Editor extends Component {
  componentDidMount() {
    this.draft = `${this.props.self.user} ${this.props.path}`;
    if (drafts.has(this.draft)) this.setState(drafts.get(this.draft));
    else this.load();
  }

  async load() {
    try {
      const text = await readYaml(this.props.path);
      drafts.delete(this.draft);
      this.setState({text, original: text, error: null});
    } catch (error) {
      this.setState({error});
    }
  }

  changed(text) {
    const {original} = this.state;
    if (text === original) drafts.delete(this.draft);
    else drafts.set(this.draft, {text, original});
    this.setState({text});
  }

  // A change of only the status in the meantime is no conflict.
  async put(text, params) {
    const {path, kind} = this.props;
    const now = await readYaml(path);
    const [opened, current] = comparable(kind, this.state.original, now);
    if (opened !== current) throw Object.assign(new Error(CONFLICT), {diff: textDiff(opened, current)});
    return writeYaml('PUT', path, withCountersOf(now, text), {params});
  }

  async review() {
    const {kind, name} = this.props;
    const {text, original} = this.state;
    const {hash} = location;
    const result = await this.put(text, {dryRun: 'All'});
    if (location.hash !== hash) return;
    if (this.state.text !== text) return this.review(); // the user has typed meanwhile
    const [before, after] = comparable(kind, original, result.text);
    if (before === after) return notify('There is nothing to save: the object would stay the same.');
    const body = [warning(result.warnings), textDiff(before, after)];
    if (!(await confirmDialog({title: `Save ${kind.kind} ${name}?`, body, wide: true, action: 'Save', run: () => this.put(text)}))) return;
    await this.load();
    notify('Saved.');
  }

  submit = () => {
    this.setState({error: null});
    this.reviewing ??= this.review().catch(error => this.setState({error})).finally(() => (this.reviewing = null));
  };

  render({kind, namespace, name}, {text, original, error}) {
    const writable = text !== undefined && may('update', kind, namespace, name);
    return h('div', null,
      h('div.actions.toolbar', {key: 'toolbar'},
        writable && button('Review and save', this.submit, 'primary'),
        button(text === original ? 'Reload' : 'Discard', () => this.load()),
        text !== original && h('span.muted', null, 'Unsaved changes')),
      h('div', {key: 'error'}, problem(error), error?.diff && h('div.toolbar', null, error.diff)),
      text !== undefined &&
        codeArea({text, readOnly: !writable, changed: text => this.changed(text), submit: writable ? this.submit : null}));
  }
}

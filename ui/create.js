// The screen "Create": from YAML, or from one of the forms of forms.js.
import {kinds, may} from './api.js';
import {planManifests} from './apply.js';
import {batchDialog, stepRow} from './batch.js';
import {codeArea, drafts} from './code.js';
import {FORMS} from './forms.js';
import {TEXT_MAX, TOO_LONG, joinManifests, splitManifests} from './manifests.js';
import {Component, button, counted, field, h, heading, hrefOf, linkTo, problem} from './parts.js';

// Some browsers send away the text that they check, and Preact 8 removes an attribute that is false.
const VERBATIM = {autocapitalize: 'off', autocomplete: 'off', onFocus: ({target}) => (target.spellcheck = false)};

const draftNamespaces = new Map(); // by user: the default namespace of the draft

const reveal = element => requestAnimationFrame(() => element?.scrollIntoView({block: 'nearest'}));

export class Create extends Component {
  state = {typed: {}, chosen: this.text ? draftNamespaces.get(this.props.self.user) : null};

  componentWillUnmount() {
    draftNamespaces.set(this.props.self.user, this.namespace);
  }

  componentWillReceiveProps({route, namespace}) {
    if (route.name !== this.props.route.name) this.setState({error: null, applied: null});
    if (namespace !== this.props.namespace) this.setState({chosen: null});
  }

  get namespace() {
    return this.state.chosen || this.props.namespace || 'default';
  }

  get text() {
    return drafts.get(`${this.props.self.user} create`) ?? '';
  }

  set text(text) {
    drafts[text ? 'set' : 'delete'](`${this.props.self.user} create`, text);
    this.setState({});
  }

  async attempt(action) {
    if (this.state.busy) return;
    this.setState({busy: true, error: null, applied: null});
    try {
      await action();
    } catch (error) {
      this.setState({error});
    }
    this.setState({busy: false});
  }

  // Resolves to whether all objects were written.
  async review(text, update) {
    const {hash} = location;
    const steps = await planManifests(splitManifests(text), {namespace: this.namespace, update});
    if (location.hash !== hash) return false;
    const refused = steps.filter(step => step.error).map(({title, error}) => `${title}: ${error.message}`);
    if (refused.length) throw new Error(['Nothing was changed.', ...refused].join('\n'));
    const action = steps.every(step => step.creates) ? 'Create' : 'Apply';
    const applied = await batchDialog({title: `${action} ${counted(steps.length, 'object')}?`, steps, action, ordered: true, wide: update});
    this.setState({applied});
    return applied.length === steps.length;
  }

  append(text) {
    this.text = this.text.trim() ? `${this.text.replace(/\n?$/, '\n')}---\n${text}` : text;
  }

  namespaceSelect() {
    return h('select', {value: this.namespace, onChange: ({target}) => this.setState({chosen: target.value})},
      [...new Set([...this.props.self.namespaces, this.namespace])].map(name => h('option', {key: name, value: name}, name)));
  }

  reviewButton(onClick) {
    return h('button.primary', {onClick, 'aria-busy': this.state.busy && 'true'}, 'Review');
  }

  yaml() {
    const submit = () => this.attempt(async () => {
      const {text} = this;
      if ((await this.review(text, true)) && this.text === text) this.text = '';
    });
    const onChange = ({target}) => this.attempt(async () => {
      const files = [...target.files];
      target.value = '';
      if (files.reduce((sum, file) => sum + file.size, 0) > TEXT_MAX) throw new Error(TOO_LONG);
      for (const file of files) this.append(await file.text());
    });
    return h('div', {key: 'yaml'},
      h('div.actions.toolbar', null,
        this.reviewButton(submit),
        button('Add files', ({target}) => target.nextSibling.click()),
        h('input', {type: 'file', multiple: true, hidden: true, accept: '.yaml,.yml,.json', 'aria-label': 'Files', onChange}),
        h('label.check', null, 'Default namespace', this.namespaceSelect())),
      codeArea({text: this.text, changed: text => (this.text = text), submit}));
  }

  form({id, fields, objects}) {
    const typed = this.state.typed[id] ?? Object.fromEntries(fields.map(({name, initial = ''}) => [name, initial]));
    const setTyped = values => this.setState({typed: {...this.state.typed, [id]: values}});
    const values = Object.fromEntries(fields.map(({name, rows}) => [name, (rows ? typed[name] : typed[name].trim()) || undefined]));
    const text = () => joinManifests(objects({...values, name: values.name ?? '', namespace: this.namespace}));
    const onSubmit = event => {
      event.preventDefault();
      this.attempt(async () => (await this.review(text(), false)) && setTyped(null));
    };
    const asYaml = () => this.attempt(() => {
      this.append(text());
      location.hash = '#/create';
    });
    const input = ({name, label, hint, needs, initial, ...attributes}) => (!needs || may('create', kinds.get(needs), this.namespace)) &&
      field(label, h(attributes.rows ? 'textarea' : 'input',
        {...attributes, ...VERBATIM, value: typed[name], onInput: ({target}) => setTyped({...typed, [name]: target.value})}), hint);
    const [name, ...others] = fields.map(input);
    return h('form.card.create', {key: id, onSubmit},
      name, kinds.get(id).namespaced && field('In namespace', this.namespaceSelect()), others,
      h('div.actions', null, this.reviewButton(), button('Edit as YAML', asYaml)));
  }

  render({route, namespace}, {error, applied}) {
    const forms = FORMS.filter(({id}) => may('create', kinds.get(id), namespace));
    const form = forms.find(({id}) => id === route.name);
    const result = ({manifest, namespace}) => stepRow({title: linkTo(manifest), namespace, done: true});
    return h('div', null,
      heading('Create', 'Paste one or more manifests, or fill in a form. You review the result before anything changes.'),
      h('nav.tabs', {'aria-label': 'What to create'}, [{title: 'YAML'}, ...forms].map(({id, title}) =>
        h('a', {href: hrefOf('create', '', id), 'aria-current': id === form?.id && 'page'}, title))),
      // On a phone, the button at the end of a form is far from here.
      h('div', {key: 'result', role: 'status'}, (error || applied?.length > 0) &&
        h('div', {ref: reveal}, problem(error) || h('ul.card.rows.steps.toolbar', null, applied.map(result)))),
      form ? this.form(form) : this.yaml());
  }
}

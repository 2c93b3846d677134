// Finds kinds, and objects by their names and contents. "/" and Ctrl+K lead here.
import {VIEWS, ask, idOf, kinds, may} from './api.js';
import {Component, h, hrefOf, icon, number} from './parts.js';

const TYPING_MS = 150;

const kindsLike = (text, namespace) => [...kinds.values()]
  .filter(kind => (kind.resource.startsWith(text) || kind.shortNames.includes(text)) && may('list', kind, namespace))
  .slice(0, 3)
  .map(kind => ({href: `#/${kind.id}`, name: kind.title, about: `List ${kind.group}`}));

const hitOf = found => ({
  href: hrefOf(idOf(found), found.namespace, found.name),
  name: found.name,
  about: found.namespace ? `${found.kind} in ${found.namespace}` : found.kind,
});

export class Search extends Component {
  state = {text: '', hits: null, at: 0};

  onShortcut = event => {
    const asked = event.key === '/' || (event.key === 'k' && (event.ctrlKey || event.metaKey));
    if (!asked || event.target.closest('input, textarea, [contenteditable], dialog')) return;
    event.preventDefault();
    this.base.querySelector('input').focus();
  };

  componentDidMount() {
    addEventListener('keydown', this.onShortcut);
  }

  componentWillUnmount() {
    removeEventListener('keydown', this.onShortcut);
  }

  type(text) {
    clearTimeout(this.timer);
    this.setState(text.trim() ? {text} : {text, hits: null});
    if (text.trim()) this.timer = setTimeout(() => this.find(text), TYPING_MS);
  }

  async find(text) {
    const {items = [], all = 0, message} = await ask(`${VIEWS}/search`, {params: {text}}).catch(error => error);
    const hits = [...kindsLike(text.trim().toLowerCase(), this.props.namespace), ...items.map(hitOf)];
    const more = all > items.length && `${number(all - items.length)} more: add a search term.`;
    if (text === this.state.text) this.setState({hits, hitsFor: text, at: 0, note: message ?? (hits.length ? more : 'Nothing found.')});
    return hits;
  }

  open(hit) {
    location.hash = hit.href;
    this.type('');
  }

  // Who types fast does not mean what was found for the first letters.
  async openChosen() {
    const {text, hits, hitsFor, at} = this.state;
    const hit = text.trim() && (hits && hitsFor === text ? hits[at] : (await this.find(text))[0]);
    if (hit) this.open(hit);
  }

  press(event) {
    const {hits, at} = this.state;
    const step = {ArrowDown: 1, ArrowUp: -1}[event.key];
    if (event.key === 'Escape') this.type('');
    if (event.key === 'Enter') this.openChosen();
    if (!step || !hits?.length) return;
    const next = (at + step + hits.length) % hits.length;
    event.preventDefault();
    document.getElementById(`hit-${next}`).scrollIntoView({block: 'nearest'});
    this.setState({at: next});
  }

  render(_, {text, hits, at, note}) {
    return h('div.search', {role: 'search'},
      icon('search'),
      h('input', {
        role: 'combobox', value: text, placeholder: 'Search', autocomplete: 'off', autocapitalize: 'off',
        'aria-label': 'Search everything', 'aria-controls': 'hits', 'aria-expanded': String(Boolean(hits)),
        'aria-activedescendant': hits?.length > 0 && `hit-${at}`,
        onInput: event => this.type(event.target.value),
        onKeyDown: event => this.press(event),
      }),
      h('kbd', {'aria-hidden': 'true'}, '/'),
      hits && h('div.card.hits', {onMouseDown: event => event.preventDefault()},
        h('ul', {id: 'hits', role: 'listbox', 'aria-label': 'Found'}, hits.map((hit, index) =>
          h('li', {id: `hit-${index}`, role: 'option', 'aria-selected': String(index === at), onClick: () => this.open(hit)},
            hit.name, h('span.muted', null, hit.about)))),
        note && h('p.muted', {role: 'status'}, note)));
  }
}

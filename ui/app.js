// The frame of the page: signing in, the header, and which screen an address means.
import {render} from 'preact';
import {VIEWS, ask, discover, kinds, learnRights, linkIn, signIn} from './api.js';
import {List} from './list.js';
import {reconnect} from './live.js';
import {Menu, brand} from './menu.js';
import {ObjectScreen} from './object.js';
import {Overview} from './overview.js';
import {Component, button, h, heading, hrefOf, icon, notify, problem} from './parts.js';
import {CREATE, SCREENS} from './screens.js';
import {Search} from './search.js';

const AGES_MS = 10000;
const RETRY_MS = 2000;

// #/, #/chain, #/kinds, #/pods, #/pods/NAMESPACE/NAME/TAB
function readRoute() {
  try {
    const [id = '', namespace = '-', name, tab] = location.hash.split('/').slice(1).map(decodeURIComponent);
    return {id, namespace: namespace === '-' ? '' : namespace, name, tab};
  } catch {
    return {id: '?', namespace: ''};
  }
}

const screens = new Map([CREATE, ...Object.values(SCREENS).flat()].map(screen => [screen.id, screen]));

function screenOf(self, route, namespace) {
  const kind = kinds.get(route.id);
  const view = route.id ? screens.get(route.id)?.view : Overview;
  if (view) return h(view, {key: route.id, self, route, kind, namespace: route.namespace || namespace});
  if (!kind) return heading('Not found', 'The cluster has no such kind.');
  if (!route.name) return h(List, {key: kind.id, kind, namespace});
  return h(ObjectScreen, {key: [kind.id, route.namespace, route.name].join('/'), self, kind, ...route});
}

function SignIn({error, enter}) {
  const onSubmit = event => {
    event.preventDefault();
    enter(event.target.elements.token.value.trim());
    event.target.reset();
  };
  return h('main.door', null, h('form.card', {onSubmit},
    brand(),
    h('h1', null, 'Sign in'),
    h('p.muted', null, 'Run this on a node, or wherever your kubeconfig is, and open the link that it prints.'),
    h('pre', null, 'katena ui'),
    h('label', null, 'Or paste a token', h('input', {name: 'token', type: 'password', required: true, autocomplete: 'off'})),
    problem(error),
    h('button.primary', null, 'Sign in')));
}

class App extends Component {
  state = {route: readRoute(), namespace: localStorage.getItem('katena-namespace') ?? '', reached: true};

  componentDidMount() {
    addEventListener('hashchange', () => this.navigate());
    addEventListener('signedout', () => this.setState({self: null, outside: true}));
    addEventListener('reach', ({detail}) => detail === this.state.reached || this.setState({reached: detail}));
    setInterval(() => document.hidden || this.setState({}, () => this.askPartition()), AGES_MS);
    this.navigate();
  }

  componentDidUpdate() {
    const {id, name} = this.state.route;
    document.title = `${(id !== CREATE.id && name) || ((screens.get(id) ?? kinds.get(id))?.title ?? id)} · katena`;
  }

  async enter(secret) {
    const refused = new Error('That link or token is not valid. A link works once, and for ten minutes.');
    const error = await signIn(secret).catch(error => (error.code === 401 ? refused : error));
    this.setState({error});
    await this.learn();
  }

  // Kinds, namespaces and rights change, so each screen asks again, without waiting for the answer.
  async learn() {
    try {
      const [self] = await Promise.all([ask(`${VIEWS}/self`), discover(), learnRights('')]);
      let {namespace, route} = this.state;
      const chosen = namespace;
      if (!self.namespaces.includes(namespace)) namespace = self.everywhere ? '' : self.namespaces[0] ?? '';
      await Promise.all([...new Set([namespace, route.namespace])].filter(Boolean).map(learnRights));
      if (this.state.namespace !== chosen) return; // a later call handles the new choice
      this.setState({self, namespace, error: null}, () => this.askPartition());
    } catch (error) {
      if (error.code === 401) return;
      this.setState({error, outside: true});
      // A node that is restarting will accept the session again.
      clearTimeout(this.retry);
      if (!error.code || error.code === 429) this.retry = setTimeout(() => this.learn(), RETRY_MS);
    }
  }

  // A lost connection has a notice of its own.
  async askPartition() {
    const {self, namespace} = this.state;
    const answer = self && (await ask(`${VIEWS}/partition`, {params: {namespace}}).catch(() => null));
    if (!answer) return;
    // The virtual IP has moved. If its holder has lost power, nothing has closed the connection to it.
    if (this.node && answer.node !== this.node) reconnect();
    this.node = answer.node;
    this.setState({partition: answer.message});
  }

  navigate() {
    const link = linkIn(location.hash);
    if (link) history.replaceState(null, '', '#/');
    const route = readRoute();
    if (route.id !== this.state.route.id || route.name !== this.state.route.name) this.focusMain();
    notify('');
    this.setState({route, menuOpen: false}, () => (link ? this.enter(link) : this.learn()));
  }

  focusMain() {
    document.querySelector('main')?.focus({preventScroll: true});
    scrollTo(0, 0);
  }

  choose(namespace) {
    localStorage.setItem('katena-namespace', namespace);
    this.setState({namespace}, () => this.learn());
  }

  render(_, {self, outside, error, route, namespace, menuOpen, reached, partition}) {
    if (!self) return outside ? h(SignIn, {error, enter: secret => this.enter(secret)}) : null;
    const namespaces = self.everywhere || !namespace ? ['', ...self.namespaces] : self.namespaces;
    const toggle = () => this.setState({menuOpen: !menuOpen});
    return h('div.frame', null,
      button('Skip to the content', () => this.focusMain(), 'skip'),
      h('header', null,
        h('button.burger', {'aria-label': 'Menu', 'aria-expanded': String(menuOpen), onClick: toggle}, icon('menu')),
        h(Search, {namespace}),
        h('select', {'aria-label': 'Namespace', value: namespace, onChange: event => this.choose(event.target.value)},
          namespaces.map(name => h('option', {key: name, value: name}, name || 'All namespaces'))),
        CREATE.when({namespace}) && h('a.button', {href: hrefOf(CREATE.id, '', kinds.get(route.id)?.id), 'aria-label': CREATE.title},
          icon('plus'), h('span', null, CREATE.title))),
      h(Menu, {self, route, namespace, open: menuOpen, close: () => this.setState({menuOpen: false})}),
      h('main', {tabIndex: -1, key: self.user},
        !reached && problem({message: 'The connection is lost, so this may be out of date. Trying again…'}),
        partition && h('p.problem.partition', {role: 'status'}, `${partition}.`),
        screenOf(self, route, namespace)));
  }
}

render(h(App), document.getElementById('app'));

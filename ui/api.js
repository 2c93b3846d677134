// Asking the node: who is signed in, which kinds there are, and what the user may do.

export const VIEWS = '/katena/v1/ui';
const SESSION = 'katena-session';

export const query = values => new URLSearchParams(Object.entries(values).filter(([, value]) => value || value === false));

// The response of a request that went well. A refusal is thrown, in the API's own words.
export async function request(path, options = {}) {
  const {method, params, body, signal, session, type = 'application/json', accept = 'application/json'} = options;
  const token = options.token ?? localStorage.getItem(SESSION);
  const response = await fetch(`${path}?${query({...params, pretty: false})}`, {
    method,
    signal,
    cache: 'no-store',
    body: typeof body === 'object' ? JSON.stringify(body) : body,
    headers: {Accept: accept, 'Content-Type': type, ...(token && {Authorization: `Bearer ${token}`}), ...(session && {'Kubectl-Session': session})},
  }).catch(() => Promise.reject(new Error('The node does not respond.')));
  if (response.ok) return response;
  if (response.status === 401 && !options.token) dispatchEvent(new Event('signedout'));
  const status = await response.text().then(options.parseError ?? JSON.parse).catch(() => null) ?? {};
  throw Object.assign(new Error(status.message ?? response.statusText), {code: response.status, causes: status.details?.causes});
}

export const ask = async (path, options) => (await request(path, options)).json();

// Requests with the same `session` are one change for undo, like those of one run of kubectl.
export const newSession = () => crypto.randomUUID();

export const write = (method, path, body, type, options) =>
  request(path, {...options, method, body, type, params: {...options?.params, fieldManager: 'katena-ui', fieldValidation: 'Strict'}});

export const patch = (path, body) => write('PATCH', path, body, 'application/merge-patch+json');

export function socket(path, params, protocol) {
  const token = localStorage.getItem(SESSION);
  const digits = token && btoa(token).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
  const protocols = token ? [protocol, `base64url.bearer.authorization.k8s.io.${digits}`] : [protocol];
  const url = `${location.origin.replace('http', 'ws')}${path}?${params}`;
  return Object.assign(new WebSocket(url, protocols), {binaryType: 'arraybuffer'});
}

// ---- signing in and out ----

export const linkIn = text => text.match(/(?:^|#)(katena-ui-[0-9a-f]+)$/)?.[1];

// Takes a link or a token. The browser keeps neither, only the secret of the session.
export async function signIn(text) {
  const link = linkIn(text) ?? (await ask(`${VIEWS}/link`, {method: 'POST', token: text})).secret;
  localStorage.setItem(SESSION, (await ask(`${VIEWS}/session`, {method: 'POST', token: link})).secret);
}

export async function signOut() {
  await ask(`${VIEWS}/session`, {method: 'DELETE'}).finally(() => {
    localStorage.removeItem(SESSION);
    location.replace('/ui/');
  });
}

// ---- kinds ----

export const kinds = new Map(); // by "pods", "deployments.apps"
export const idOf = ({group, resource}) => (group ? `${resource}.${group}` : resource);

function* kindsOf({metadata: {name: group = ''}, versions = []}) {
  for (const {version, resources = []} of [...versions].reverse()) // the preferred one replaces the others
    for (const {resource, responseKind, scope, verbs, shortNames = [], subresources = []} of resources)
      if (verbs?.includes('list') && responseKind)
        yield {
          id: idOf({group, resource}),
          group,
          resource,
          shortNames,
          kind: responseKind.kind,
          title: [...resource].map((c, i) => (responseKind.kind[i]?.toLowerCase() === c ? responseKind.kind[i] : c)).join(''),
          apiVersion: group ? `${group}/${version}` : version,
          namespaced: scope === 'Namespaced',
          parts: subresources.map(part => part.subresource),
        };
}

export async function discover() {
  const accept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
  const lists = await Promise.all(['/api', '/apis'].map(path => ask(path, {accept})));
  kinds.clear();
  for (const group of lists.flatMap(list => list.items)) for (const kind of kindsOf(group)) kinds.set(kind.id, kind);
}

// Of an object, or of a reference to one.
export function kindOf({apiVersion = '', kind}) {
  const group = apiVersion.includes('/') ? apiVersion.split('/')[0] : '';
  return [...kinds.values()].find(known => known.kind === kind && known.group === group);
}

export function pathOf(kind, namespace, name, part) {
  const steps = [kind.group ? 'apis' : 'api', kind.group, kind.apiVersion.split('/').pop()];
  if (kind.namespaced && namespace) steps.push('namespaces', namespace);
  steps.push(kind.resource, name, part);
  // "." and ".." are no names, and a browser would take them for a way elsewhere.
  return `/${steps.filter(Boolean).map(step => encodeURIComponent(step.replace(/^\.\.?$/, '%'))).join('/')}`;
}

// ---- rights: they decide only what is offered; the API decides what is done ----

const rules = new Map();
let pathRules = [];

export async function learnRights(namespace) {
  const path = '/apis/authorization.k8s.io/v1/selfsubjectrulesreviews';
  // No namespace has the name "*", so what holds there holds everywhere.
  const review = await ask(path, {method: 'POST', body: {spec: {namespace: namespace || '*'}}});
  rules.set(namespace, review.status.resourceRules ?? []);
  if (!namespace) pathRules = review.status.nonResourceRules ?? [];
}

// For a non-resource URL: mayPath('get', '/katena/v1/nodes')
export const mayPath = (verb, path) => pathRules.some(({verbs, nonResourceURLs = []}) =>
  (verbs.includes('*') || verbs.includes(verb)) &&
  nonResourceURLs.some(url => (url.endsWith('*') ? path.startsWith(url.slice(0, -1)) : url === path)));

export function may(verb, kind, namespace, name, part) {
  if (!kind) return false;
  const has = (list, ...wanted) => list?.some(item => item === '*' || wanted.includes(item));
  const resources = part ? [`${kind.resource}/${part}`, `*/${part}`] : [kind.resource];
  return (rules.get(kind.namespaced ? namespace : '') ?? rules.get('') ?? []).some(rule =>
    has(rule.verbs, verb) && has(rule.apiGroups, kind.group) && has(rule.resources, ...resources) &&
    (!rule.resourceNames?.length || rule.resourceNames.includes(name)));
}

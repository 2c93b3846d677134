// Links to other clusters, and what is exported and subscribed to over them.
import {ago, byText, empty, h, heading, number, section, state, table} from './parts.js';
import {chips, lines, link, related} from './summaries/common.js';

const conditionsOf = ({status}) => status?.conditions ?? [];
const failures = object => lines(conditionsOf(object).filter(({status}) => status === 'False').map(({message}) => message));
const nameOf = ({metadata: {namespace, name}}) => (namespace ? `${namespace}/${name}` : name);

function condition(object, wanted) {
  const found = conditionsOf(object).find(({type}) => type === wanted);
  return found ? state(found.reason, found.status === 'True' ? 'good' : 'bad') : state('Pending');
}

// Those with a failure come first.
const listing = (title, id, namespace, none, titles, cells) => related(id, {namespace}, objects => section(title,
  objects.length ? table(['Name', ...titles], objects
    .sort((a, b) => failures(b).length - failures(a).length || byText(nameOf(a), nameOf(b)))
    .map(object => [link(id, object.metadata.namespace, object.metadata.name, nameOf(object)), ...cells(object, object.spec, object.status ?? {})]))
    : empty(none)));

export const Links = ({namespace}) => h('div', null,
  heading('Cluster links', "Linked clusters record each other's final blocks, and subscribe to each other's exports."),
  listing('Links', 'clusterlinks.katena.io', '', 'No links. Create one with katena link add.',
    ['Connection', 'Anchored here', 'Anchored there', 'Last anchor', 'Problem'], (object, spec, {anchorHeight = 0, anchorTime}) => [
      condition(object, 'Connected'), condition(object, 'Anchored'), condition(object, 'AnchoredByPeer'),
      anchorTime && [`block ${number(anchorHeight)}, `, ago(anchorTime)], failures(object),
    ]),
  listing('Subscriptions', 'linksubscriptions.katena.io', namespace, 'No subscriptions.',
    ['Status', 'Link', 'Export', 'Objects', 'Problem'], (object, spec, {objects = []}) => [
      condition(object, 'Synced'), spec.link, spec.export, objects.length, failures(object),
    ]),
  listing('Exports', 'linkexports.katena.io', namespace, 'No exports.', ['Links', 'Resources'], (object, spec) => [
    chips(spec.links), chips(spec.resources.map(({resource, manifests}) => (manifests ? `manifests in ${resource}` : resource))),
  ]));

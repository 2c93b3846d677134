// Splits YAML or JSON into the texts of its objects, and writes objects as YAML. Pure.
import {Document, isMap, isSeq, parseAllDocuments, visit} from 'yaml';

export const TEXT_MAX = 8 << 20;
export const TOO_LONG = `The text is larger than ${TEXT_MAX >> 20} MiB. Use kubectl apply.`;
const OBJECTS_MAX = 500;
const FIRST = ['Namespace', 'CustomResourceDefinition'];

// The API gets each object as it was written. The parser only finds out where it is, and where to send it.
function manifestsOf(source, document, node) {
  const [start, end] = node.range;
  const invalid = reason => new Error(`The object at line ${source.slice(0, start).split('\n').length} ${reason}.`);
  if (!isMap(node)) throw invalid('is not a mapping with apiVersion, kind and metadata');
  const {apiVersion, kind, metadata} = Object.assign(Object.create(document), {contents: node}).toJS();
  if (/List$/.test(kind) && isSeq(node.get('items'))) return node.get('items').items.flatMap(item => manifestsOf(source, document, item));
  const {name, generateName, namespace} = metadata ?? {};
  for (const [field, value] of Object.entries({apiVersion, kind, 'metadata.name': name || generateName}))
    if (!value || typeof value !== 'string') throw invalid(`needs a string as its ${field}`);
  const indent = node.flow ? 0 : start - source.lastIndexOf('\n', start) - 1;
  return [{apiVersion, kind, name, generateName, namespace: String(namespace ?? ''), text: ' '.repeat(indent) + source.slice(start, end)}];
}

// [{apiVersion, kind, name, generateName, namespace, text}], with namespaces and definitions before what needs them.
export function splitManifests(source) {
  if (source.length > TEXT_MAX) throw new Error(TOO_LONG);
  if (!source.endsWith('\n')) source += '\n'; // as kubectl does: a block scalar at the end keeps its newline
  const manifests = parseAllDocuments(source, {merge: true, uniqueKeys: false, logLevel: 'error'}).flatMap(document => {
    if (document.errors.length) throw new Error(document.errors[0].message.split(':\n')[0]);
    return !document.contents || document.contents.value === null ? [] : manifestsOf(source, document, document.contents);
  });
  if (!manifests.length) throw new Error('The text has no objects.');
  if (manifests.length > OBJECTS_MAX) throw new Error(`The text has more than ${OBJECTS_MAX} objects. Use kubectl apply.`);
  return manifests.sort((a, b) => FIRST.includes(b.kind) - FIRST.includes(a.kind));
}

// Kubernetes reads YAML 1.1 with Go's numbers, so a string that may look like a number or a boolean there is quoted.
export const joinManifests = objects => objects.map(object => {
  const document = new Document(object, {version: '1.1', aliasDuplicateObjects: false});
  visit(document, {Scalar(_, node) {
    if (typeof node.value === 'string' && /^[-+.\d]/.test(node.value)) node.type = 'QUOTE_DOUBLE';
  }});
  return document.toString({lineWidth: 0, directives: false});
}).join('---\n');
